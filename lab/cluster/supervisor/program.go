package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Program is etcd, or a program of Kubernetes, on a host of an opened cluster.
type Program struct {
	Name string // such as lab.ProgramEtcd
	Lab  string // the ID under which the cluster is open
	Dir  string // of that lab, on the host
	Unit string // of systemd; empty if it has none
	// LogFile is where a unit of the lab prints to. Other units have the journal.
	LogFile string
	// Parks says that a stopped etcd keeps its definition where the end of the lab doesn't bring it back.
	Parks bool

	// Member is nil, unless the program is an etcd that stays after the lab. The rest is only for such a one.
	Member *Member
	// Config is the file with its settings. It doesn't exist while the etcd is no member.
	Config string
	// Movable says that it may change between a static Pod and a unit.
	Movable bool
}

// Member is how an etcd was started that was there before the lab, or that stays after it. It is a part of stored records.
type Member struct {
	settings.Start
	// Supervisor is its name. It is empty for a spare, and in the records of older versions.
	Supervisor  string          `json:"supervisor,omitempty"`
	Restriction lab.Restriction `json:"restriction,omitzero"`

	// Spare says that it was no member when the cluster was adopted. It may become one.
	Spare   bool   `json:"spare,omitempty"`
	Binary  string `json:"binary"`
	User    string `json:"user,omitempty"`    // that it runs as; empty for root
	Enabled bool   `json:"enabled"`           // its unit starts when the host boots
	PID     int    `json:"pid"`               // when it was adopted
	Stopped bool   `json:"stopped,omitempty"` // it did not run when it was adopted
	Parked  bool   `json:"parked,omitempty"`  // its manifest was kube.ParkedManifest

	// Command is the path by which its unit names Binary, which may be a symbolic link. It is empty if it is unknown.
	Command string `json:"command,omitempty"`

	// EditsFiles says that new settings go into the owner's files, see lab.SettingsSource. The records of older versions lack it,
	// and their agents write a drop-in.
	EditsFiles bool `json:"editsFiles,omitempty"`

	// WALDir is on the host. It is empty if the WAL is in the data directory.
	WALDir string `json:"walDir,omitempty"`
	// Contained says that it runs in a container, which its unit makes. Without a unit, Container is its name in Docker.
	Contained bool     `json:"contained,omitempty"`
	Container string   `json:"container,omitempty"`
	Files     []string `json:"files,omitempty"` // see lab.Etcd
	// OwnFiles are like Files, but Hold writes them. They are relative to Program.Dir.
	OwnFiles []string `json:"ownFiles,omitempty"`

	Network *found.ContainerNetwork `json:"network,omitempty"`
	// Volume is that of a Container. The records of older versions lack it.
	Volume Volume `json:"volume,omitzero"`
}

// Held says what was adopted on a host. It is stored there, so that any machine can release it.
type Held struct {
	Lab        string `json:"-"`
	Supervisor string `json:"supervisor,omitempty"` // see Member
	Unit       string `json:"unit"`                 // of etcd
	Config     string `json:"config"`               // see Program
	Enabled    bool   `json:"enabled"`              // the unit starts when the host boots
	Kubelet    bool   `json:"kubelet"`              // the host has one
	Container  string `json:"container,omitempty"`  // see Member
	Volume     Volume `json:"volume,omitzero"`      // see Member
	// Runs has the units of the kubelet and of its container runtime. Older versions did not record them.
	Runs []string `json:"runs,omitempty"`
}

// StoppedFile, in Program.Dir, exists if the etcd did not run when it was adopted, as long as the lab has not started it.
// Without the lab it stays stopped then.
const StoppedFile = "stopped"

// ConfigTemplate, in Program.Dir, is a copy of the owner's configuration file. It takes the place of one that was set aside.
const ConfigTemplate = "config-template"

// IsMember tells whether an etcd that was found is a member: only then its settings exist.
func IsMember(config string) (bool, error) {
	_, err := os.Stat(config)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// RunRelease runs a script that gives something back to its supervisor.
func RunRelease(ctx context.Context, h lab.Host, what, script string, args ...string) error {
	_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: append([]string{"sh", "-c", script, "sh"}, args...)})
	if failed, ok := errors.AsType[*lab.ExitError](err); ok {
		return fmt.Errorf("%s: %s can't be left to itself: %s", h.Name(), what, failed.Text())
	}
	return err
}
