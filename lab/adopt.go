package lab

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"strings"
	"sync/atomic"
)

// Adopt says which cluster, that is there already, a drill is performed on. It
// is read-only unless Confirmed repeats its name. Then faults that can be undone
// are allowed, and nothing that cannot.
type Adopt struct {
	Name  string   `yaml:"name" need:"yes" doc:"name of the cluster; --confirm must repeat it to allow changes"`
	Hosts []string `yaml:"hosts" doc:"hosts of its members, m1 first (default: the whole inventory)"`
	Unit  string   `yaml:"unit" default:"etcd" doc:"systemd unit of the members"`
	CA    string   `yaml:"ca" doc:"CA certificate on the hosts (default: the trusted-ca-file of the members)"`
	Cert  string   `yaml:"cert" doc:"client certificate on the hosts (default: that of the members)"`
	Key   string   `yaml:"key" doc:"its key on the hosts (default: that of the members)"`

	User         string `yaml:"user" doc:"user of the cluster, if it asks for passwords"`
	PasswordFile string `yaml:"password-file" input:"path" doc:"file on this machine with the password of the user (default: etcdrill asks for it)"`
	Password     string `yaml:"-" json:"-"` // instead of PasswordFile
	// CAKeys are files on this machine with the keys of CAs that no host has.
	CAKeys []string `yaml:"-" json:"-"`

	// Confirmed is the name that --confirm gave.
	Confirmed string `yaml:"-"`
	// FitElection stretches the time limits of a shipped drill, which knows nothing of the cluster's election timeout.
	FitElection bool `yaml:"-" json:",omitempty"`
	// Direct is nil if the cluster stays adopted, as a lab.
	Direct *Direct `yaml:"-" json:",omitempty"`
	// GameDay says that others will repair the cluster, which is Direct. So nothing holds its units, and nothing starts its
	// members. The hosts need a mark. Only `etcdrill gameday` sets it, after its plan was confirmed.
	GameDay bool `yaml:"-" json:",omitempty"`

	// Empty says that the hosts have no cluster yet: a backup will be restored on them. While the lab is made, Plan
	// says what each will run, and saves what clients need in the directory of the lab.
	Empty bool                                                                      `yaml:"-" json:",omitempty"`
	Plan  func(ctx context.Context, hosts []Host, labDir string) ([]NewHost, error) `yaml:"-" json:"-"`
}

// Direct describes an existing cluster that a single command works on. Its nodes have the names of their hosts.
// The hosts need no mark, because each change is confirmed by a code, and no fault is injected.
type Direct struct {
	Dir       string // on this machine; keeps journals and backups from one command to the next
	Inventory string // file with the hosts, for commands that are advised
	Cluster   string // ID of the etcd cluster; empty if no host knows it
	// Unit is the --unit that was typed. Advised commands need it too, or they would work on another cluster.
	Unit string `json:",omitempty"`
	// Away has the names of hosts that can't be read, by their addresses. Their members count as lost.
	Away map[string]string `json:",omitempty"`

	// Flags replace the inventory if the members are containers that are reached through an API. Title names them for people.
	Flags []string `json:",omitempty"`
	Title string   `json:",omitempty"`
	// Confined says that the hosts are containers beside the members, see Target.IsConfined.
	Confined bool `json:",omitempty"`

	// Complete says that the hosts are known to be those of all members, whatever their settings list.
	Complete bool `json:",omitempty"`
	// Endpoints replace the inventory if only the client port can be reached. Then the login is never written to a
	// file: the password is in Adopt, and all connections share Token.
	Endpoints []string                `json:",omitempty"`
	Token     *atomic.Pointer[string] `json:"-"`
}

// IsEndpointsOnly tells whether the cluster is reached through client URLs alone. Its nodes may be only some of its members.
func (s Spec) IsEndpointsOnly() bool { return len(s.Target().Direct.Endpoints) > 0 }

// IsDirect tells whether a single command works on an existing cluster.
func (s Spec) IsDirect() bool { return s.Target().Adopt.Direct != nil }

// IsGameDay tells whether others will repair an existing cluster, see Adopt.GameDay.
func (s Spec) IsGameDay() bool { return s.Target().Adopt.GameDay }

// GameDay is the name of a game day's drill, and so the beginning of its lab's ID. It doesn't tell the disaster.
const GameDay = "gameday"

// NewHost is what an empty host will run.
type NewHost struct {
	Name    string // of its member, and of its node in Kubernetes
	Kubelet bool
	APIPort int // of its API server; 0: it gets none

	Settings map[string]string // of its etcd, as Etcd.Started; nil: it gets none
	DataDir  string
	Pod      bool              // its etcd is a static Pod. Otherwise the lab installs one,
	Files    map[string][]byte // with these certificates and keys, by their paths
}

var (
	adoptedName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)
	unitName    = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.@:-]*$`)
)

// Valid refuses what cannot be adopted.
func (a *Adopt) Valid() error {
	if a.Name != "" && !adoptedName.MatchString(a.Name) {
		return KeyErrorf("{adopt}: name: %q: expected letters, digits, dots and dashes", a.Name)
	}
	if !unitName.MatchString(a.Unit) {
		return KeyErrorf("{adopt}: unit: %q: expected the name of a systemd unit, such as etcd", a.Unit)
	}
	if (a.Cert == "") != (a.Key == "") {
		return KeyErrorf("{adopt}: cert, key: expected both, or none")
	}
	for _, file := range []string{a.CA, a.Cert, a.Key} {
		if file != "" && !path.IsAbs(file) {
			return KeyErrorf("{adopt}: %q: expected the absolute path of a file on the hosts", file)
		}
	}
	if a.User == "" && a.PasswordFile != "" {
		return KeyErrorf("{adopt}: password-file: expected with a user only")
	}
	if a.Confirmed != "" && a.Confirmed != a.Name {
		return fmt.Errorf("--confirm %s: the adopted cluster is called %q: nothing was done", a.Confirmed, a.Name)
	}
	return nil
}

// ReadOnly tells whether nothing may be changed on the cluster.
func (a *Adopt) ReadOnly() bool { return a.Confirmed == "" || a.Confirmed != a.Name }

// IsAdopted tells whether the cluster was there before the lab, and stays after it.
func (s Spec) IsAdopted() bool { return s.Adopt != nil }

// IsReadOnly tells whether the cluster is adopted, and nothing may be changed on it.
func (s Spec) IsReadOnly() bool { return !s.Target().CanWrite }

// IsFound tells whether another tool has set up the member of a node: in an adopted cluster, or in a lab of kind.
func (n *Node) IsFound() bool { return n.Etcd.Started != nil }

// FullUnit is the unit's name with its type.
func (a *Adopt) FullUnit() string { return strings.TrimSuffix(a.Unit, ".service") + ".service" }

// OwnPrefix is that of all keys that etcdrill writes into an adopted cluster. They
// are deleted at the end.
const OwnPrefix = "etcdrill/"

// GameDayPrefix takes its place during a game day. A runbook may call etcdrill, which must treat these keys as any client's.
const GameDayPrefix = "etcdrill-gameday/"

// LoadPrefix is the one of the two that is in use.
func (s Spec) LoadPrefix() string { return cmp.Or(s.Target().KeyPrefix, OwnPrefix) }

// Key is where the key of a drill is in the cluster: below OwnPrefix if the
// cluster is adopted and may be changed, so that a drill meets no key of others.
func (c *Cluster) Key(key string) string {
	t := c.Spec.Target()
	if t.KeyPrefix == "" || !t.CanWrite || strings.HasPrefix(key, OwnPrefix) {
		return key
	}
	return OwnPrefix + key
}

// Impact is what a step does to an adopted cluster. Actions, faults and checks
// declare it by a method Impact() Impact. Without one, an action and a fault are
// Permanent, a check is ReadOnly.
type Impact int

const (
	// Permanent: data, members, configuration or history are different afterwards.
	Permanent Impact = iota
	// Reversible: healing and Down undo it, and only keys below OwnPrefix are
	// written.
	Reversible
	// ReadOnly: nothing is changed.
	ReadOnly
	// OnKubernetes: objects or settings of Kubernetes are different afterwards. The members
	// of etcd are as before.
	OnKubernetes
)

func impactOf(s *Step) Impact {
	if t, ok := s.Args.(ImpactDeclarer); ok {
		return t.Impact()
	}
	if s.Kind == "do" || s.Kind == "break" {
		return Permanent
	}
	return ReadOnly
}

// CheckStep says why a step, or a step in it, is not done to the cluster, nil
// when it may be.
func (a *Adopt) CheckStep(s *Step) error {
	for i := range s.Steps {
		if err := a.CheckStep(&s.Steps[i]); err != nil {
			return err
		}
	}
	if s.Exercise != nil {
		return fmt.Errorf("exercise: not possible on the adopted cluster %q: people would change it, and going back restores all its data", a.Name)
	}
	switch t := impactOf(s); {
	case a.GameDay:
	case t == Permanent, t == OnKubernetes:
		return fmt.Errorf("%s %s: not allowed on the adopted cluster %q: it can't be undone reliably", s.Kind, s.Name, a.Name)
	case t == Reversible && a.Direct != nil:
		return fmt.Errorf("%s %s: steps of drills need hosts that `etcdrill host mark` has marked", s.Kind, s.Name)
	case t == Reversible && a.ReadOnly():
		return fmt.Errorf("%s %s: it changes the cluster, but %s is adopted read-only. To allow it: --confirm %s", s.Kind, s.Name, a.Name, a.Name)
	}
	return nil
}
