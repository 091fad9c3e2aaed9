package backup

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Backup is the index of a backup. It describes all parts. A snapshot is a backup with
// data only.
type Backup struct {
	Version int       `json:"version"` // of this format, 1
	ID      string    `json:"id"`      // every part of a host carries it
	Time    time.Time `json:"time"`    // when it was saved
	Lab     string    `json:"lab"`
	Label   string    `json:"label,omitempty"`  // a name that people gave it
	Before  string    `json:"before,omitempty"` // the operation before which etcdrill saved it

	Cluster string   `json:"cluster"`       // id, hexadecimal; empty when no member told it
	Highest int64    `json:"highest"`       // highest revision ever seen in the lab; a restore must continue above it (FE17)
	CAs     []string `json:"cas,omitempty"` // SHA-256 of the certificates that clients of the lab trust

	// Data describes the snapshot, NAME.db. nil if there is none.
	Data *Snapshot `json:"data,omitempty"`

	// The rest is empty in a snapshot.
	Served   bool     `json:"served,omitempty"`   // the cluster was serving
	Survivor bool     `json:"survivor,omitempty"` // it was not serving, and Data is from a single member
	Token    string   `json:"token,omitempty"`    // of the cluster, as its members are configured
	Names    []string `json:"names,omitempty"`    // all hosts, each of which has a part
	Hosts    []Host   `json:"hosts,omitempty"`    // the parts, in the same order
	Missing  []string `json:"missing,omitempty"`  // what could not be saved, and why

	survey *survey.Reader // of the cluster, while the backup is being saved
	sample *sample        // nil in automatic saves, and in the indexes of some earlier releases
}

// storedIndex is the content of NAME.json. The sample is no part of a Backup's JSON, which commands print.
type storedIndex struct {
	*Backup
	Sample *sample `json:"sample,omitempty"`
}

// Kind distinguishes snapshots from backups of all hosts.
type Kind string

// The kinds of a Backup.
const (
	OfData  Kind = "snapshot"
	OfHosts Kind = "backup"
)

func (b *Backup) Kind() Kind {
	if len(b.Names) > 0 {
		return OfHosts
	}
	return OfData
}

// newBackup begins the index of what is saved now.
func newBackup(e *lab.Env, label string) *Backup {
	var id [8]byte
	rand.Read(id[:]) // never fails
	return &Backup{Version: 1, ID: hex.EncodeToString(id[:]), Time: time.Now().UTC(), Lab: e.ID, Label: label}
}

// readIndex reads an index. It returns a *lab.Failure if the index can't be used.
func readIndex(name string, r io.Reader) (*Backup, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	b := &Backup{}
	stored := storedIndex{Backup: b}
	if err := json.Unmarshal(data, &stored); err != nil {
		return nil, lab.Failf("the index of %s is damaged: %s", name, err)
	}
	b.sample = stored.Sample
	if b.Version != 1 || b.ID == "" || b.Data == nil && len(b.Names) == 0 {
		return nil, lab.Failf("the index of %s was not written by this version of etcdrill (format %d, expected 1)", name, b.Version)
	}
	if !b.validNames() {
		return nil, lab.Failf("the index of %s has invalid host names: %q", name, b.Names)
	}
	return b, nil
}

func (b *Backup) index() ([]byte, error) {
	data, err := json.MarshalIndent(storedIndex{Backup: b, Sample: b.sample}, "", "  ")
	return append(data, '\n'), err
}

func (b *Backup) revision() int64 {
	if b.Data == nil {
		return 0
	}
	return b.Data.Revision
}

// The roles of a host.
const (
	Voter   = "voter"
	Learner = "learner"
)

// Host is the part of a backup for one host.
type Host struct {
	Name    string           `json:"name"`
	Backup  string           `json:"backup"`           // id of the backup that it is a part of
	Role    string           `json:"role,omitempty"`   // Voter, Learner, or empty: no member
	Member  string           `json:"member,omitempty"` // id, hexadecimal; empty when unknown
	Peer    string           `json:"peer"`             // URLs
	Client  string           `json:"client"`
	Running bool             `json:"running"`
	Version string           `json:"version,omitempty"` // of its etcd, when it answered
	Token   string           `json:"token,omitempty"`   // as it is configured, where that is not the backup's
	Known   string           `json:"known,omitempty"`   // the name of its etcd in the cluster, where that is not Name
	Holds   datadir.Identity `json:"holds,omitzero"`    // the member whose data was in its directory
	Hash    uint32           `json:"hash,omitempty"`    // HashKV at the revision of the data, when it could be read
	Files   []File           `json:"files,omitempty"`
	Setup   *Setup           `json:"setup,omitempty"` // nil in backups of older versions
	// Dir is its data directory, NAME.HOST.tar.zst; only of a stopped member of a
	// cluster that did not serve.
	Dir     *File  `json:"dir,omitempty"`
	Problem string `json:"problem,omitempty"` // why it could not be inspected

	readFailed bool // Problem is a command that has failed on the host
}

// The kinds of a File.
const (
	Config = "config" // etcd's configuration file
	Beside = "beside" // other configuration
	Unit   = "unit"   // of systemd
	PKI    = "pki"    // certificates and keys
)

// File is a file of a host.
type File struct {
	Path   string `json:"path"` // absolute, on the host
	Kind   string `json:"kind,omitempty"`
	Kube   bool   `json:"kubernetes,omitempty"` // of the control plane
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
	// Content is empty if the backup only has the checksum.
	Content []byte `json:"content,omitempty"`
	// Sealed is the SHA-256 of Content when that is encrypted.
	Sealed string `json:"sealed,omitempty"`

	plain []byte // of a file of the lab as it is now
}

// Kept tells whether the backup has the content of the file.
func (f *File) Kept() bool { return f.plain != nil || f.Size == 0 || len(f.Content) > 0 }

// text is the content of a file that is not encrypted.
func (f *File) text() []byte {
	if f.plain != nil {
		return f.plain
	}
	return f.Content
}

// verify compares the content with the checksums.
func (f *File) verify() error {
	want := cmp.Or(f.Sealed, f.SHA256)
	if f.Kind == PKI && len(f.Content) == 0 {
		return nil
	}
	if got := checksum(f.Content); got != want {
		return lab.Failf("%s is damaged: it has SHA-256 %s, expected %s", f.Path, got, want)
	}
	return nil
}

// Open returns the original content. identity is a file with age secret keys on this
// machine, for an encrypted file.
func (f *File) Open(identity string) ([]byte, error) {
	if f.Sealed == "" {
		return f.text(), nil
	}
	in, err := Unpacked("certificate", path.Base(f.Path)+ageExt, bytes.NewReader(f.Content), identity)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(in)
}

// Mode is the mode for the file on a host.
func (f *File) Mode() fs.FileMode {
	if f.Kind == Unit || f.Kind == PKI && path.Ext(f.Path) != ".key" {
		return 0o644
	}
	return 0o600
}

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// Host finds the part of a host, or nil.
func (b *Backup) Host(name string) *Host {
	for i := range b.Hosts {
		if b.Hosts[i].Name == name {
			return &b.Hosts[i]
		}
	}
	return nil
}

// Members lists the hosts of a role.
func (b *Backup) Members(role string) []string {
	var out []string
	for _, h := range b.Hosts {
		if h.Role == role {
			out = append(out, h.Name)
		}
	}
	return out
}

// File finds a file of a host, or nil.
func (h *Host) File(path string) *File {
	for i := range h.Files {
		if h.Files[i].Path == path {
			return &h.Files[i]
		}
	}
	return nil
}

func (b *Backup) String() string {
	var out strings.Builder
	line := func(key, format string, args ...any) {
		fmt.Fprintf(&out, "%-10s %s\n", key, fmt.Sprintf(format, args...))
	}
	line("saved", "%s, from %s", b.Time.Local().Format("2006-01-02 15:04:05"), b.Lab)
	if b.Label != "" {
		line("label", "%s", b.Label)
	}
	if b.Before != "" {
		line("before", "%s", b.Before)
	}
	line("cluster", "%s", cmp.Or(b.Cluster, "unknown"))
	if b.Token != "" {
		line("token", "%s", b.Token)
	}
	line("highest", "revision %d, the highest ever seen on these hosts", b.Highest)
	for _, ca := range b.CAs {
		line("trusts", "%s", ca)
	}
	if b.Survivor {
		line("survivor", "%s: the cluster was not serving", b.Data.Source)
	}
	if b.Data == nil {
		line("data", "none that could be restored")
	} else {
		b.Data.print(line)
	}
	for _, h := range b.Hosts {
		line("host", "%s", h)
		for _, f := range h.AllFiles() {
			how := "kept"
			switch {
			case f.Sealed != "":
				how = "encrypted"
			case !f.Kept():
				how = "checksum only"
			}
			line("", "  %-6s %s  %.12s  %s", f.Kind, f.Path, f.SHA256, how)
		}
		if h.Dir != nil {
			line("", "  data   %s  %.12s  archived, %d bytes", h.Dir.Path, h.Dir.SHA256, h.Dir.Size)
		}
	}
	for _, m := range b.Missing {
		line("missing", "%s", m)
	}
	return out.String()
}

func (h Host) String() string {
	role := cmp.Or(h.Role, "no member")
	if h.Member != "" {
		role += " " + h.Member
	}
	switch {
	case h.Problem != "":
		return fmt.Sprintf("%s: could not be inspected: %s", h.Name, h.Problem)
	case h.Running && h.Version != "":
		role += ", etcd " + h.Version
	case h.Running:
		role += ", running without an answer"
	case h.Role != "":
		role += ", stopped"
	}
	if h.Hash != 0 {
		role += fmt.Sprintf(", hash %08x", h.Hash)
	}
	return h.Name + ": " + role
}
