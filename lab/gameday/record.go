package gameday

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Record is what it takes to undo a game day. It is written before the disaster, and doesn't name it.
type Record struct {
	Version  int       `json:"version"`
	ID       string    `json:"id"` // of its run and its lab
	Began    time.Time `json:"began"`
	Backup   string    `json:"backup"`
	Revision int64     `json:"revision"` // of the backup
	Members  []Member  `json:"members"`
}

// Member is how an etcd was set up.
type Member struct {
	Host    string `json:"host"`
	Unit    string `json:"unit,omitempty"` // empty for a static Pod
	Enabled bool   `json:"enabled,omitempty"`
	DataDir string `json:"dataDir"`
	WALDir  string `json:"walDir,omitempty"`
	PeerURL string `json:"peerURL"`
	// Files have its settings: unit, drop-ins, environment, configuration, manifests.
	Files []File `json:"files"`
}

// File is a file of a host.
type File struct {
	Path    string      `json:"path"`
	Owner   string      `json:"owner"`
	Mode    fs.FileMode `json:"mode"`
	Content []byte      `json:"content"`
}

// filesOf returns nothing for a host that was no member.
func (r *Record) filesOf(host string) []File {
	for _, m := range r.Members {
		if m.Host == host {
			return m.Files
		}
	}
	return nil
}

const recordVersion = 1

func recordDir(c *lab.Cluster) string { return filepath.Join(c.HistoryDir(), "gamedays") }

func (r *Record) write(c *lab.Cluster) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(recordDir(c), 0o700); err != nil {
		return err
	}
	return lab.ReplaceFile(filepath.Join(recordDir(c), r.ID+".json"), 0o600, bytes.NewReader(data), true)
}

// ReadRecord finds a game day of the cluster.
func ReadRecord(c *lab.Cluster, id string) (*Record, error) {
	var r Record
	switch err := lab.ReadJSON(filepath.Join(recordDir(c), filepath.Base(id)+".json"), &r); {
	case errors.Is(err, fs.ErrNotExist):
		known := cmp.Or(lab.JoinFirst(listIDs(c), 5), "none")
		return nil, exit.Usagef("this machine has run no game day %q on these hosts. It knows: %s", id, known)
	case err != nil:
		return nil, err
	case r.Version > recordVersion:
		return nil, fmt.Errorf("game day %s was run by a newer etcdrill: use that one", id)
	case len(r.Members) == 0:
		return nil, fmt.Errorf("the record of game day %s lists no members", id)
	}
	return &r, nil
}

// listIDs has the newest first.
func listIDs(c *lab.Cluster) (ids []string) {
	files, _ := fs.Glob(os.DirFS(recordDir(c)), "*.json")
	for _, file := range slices.Backward(files) {
		ids = append(ids, strings.TrimSuffix(file, ".json"))
	}
	return ids
}

// FindKept lists the data that the game days of a cluster have set aside.
func FindKept(ctx context.Context, e *lab.Env) (kept []recovery.Kept) {
	ids := listIDs(e.Cluster)
	if len(ids) == 0 {
		return nil
	}
	unknown := datadir.OnlyCopy{Unknown: "a game day has set it aside, and a repair may not have kept its writes"}
	for _, m := range e.Nodes {
		out, _ := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"ls", keptRoot}}) // most hosts have none
		for name := range strings.FieldsSeq(string(out.Stdout)) {
			if slices.ContainsFunc(ids, func(id string) bool { return strings.HasPrefix(name, id) }) {
				only := []state.OnlyCopy{{Member: m.Name, OnlyCopy: unknown, Kept: true}}
				kept = append(kept, recovery.Kept{Node: m.Name, Path: path.Join(keptRoot, path.Base(name)), Only: only})
			}
		}
	}
	return kept
}

//go:embed settings.sh
var settingsScript string

// readFiles reads the files with a member's settings, and more if they exist.
func readFiles(ctx context.Context, h lab.Host, unit string, more ...string) (files []File, err error) {
	out, err := h.Run(ctx, hostfs.Read(settingsScript, append([]string{unit}, more...)...))
	if err != nil {
		return nil, fmt.Errorf("can't list the settings on %s: %w", h.Name(), err)
	}
	for line := range strings.Lines(string(out.Stdout)) {
		var f File
		if _, err := fmt.Sscanf(line, "%o %s", &f.Mode, &f.Owner); err != nil {
			return nil, fmt.Errorf("can't list the settings on %s: %q", h.Name(), line)
		}
		_, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "/")
		f.Path = "/" + name
		if f.Content, err = lab.ReadFile(ctx, h, f.Path); err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}
