package lab

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"path"
	"slices"
	"sort"
	"strings"
	"time"
)

// Spec is the `cluster:` part of a drill: what to provision.
type Spec struct {
	Members   int               `yaml:"members" default:"3" min:"1" max:"9" doc:"initial number of voting members"`
	Spares    int               `yaml:"spares" min:"0" max:"9" doc:"spare nodes for growing the cluster or replacing members, 0 to 9"`
	TLS       string            `yaml:"tls" default:"mutual" oneof:"mutual off" doc:"mutual (clients and peers need certificates) or off"`
	Heartbeat time.Duration     `yaml:"heartbeat" default:"100ms" min:"1ms" doc:"raft heartbeat interval"`
	Election  time.Duration     `yaml:"election" default:"1s" max:"50s" doc:"raft election timeout, at least 5 heartbeats, at most 50s"`
	Quota     Bytes             `yaml:"quota" doc:"quota-backend-bytes, such as 16MiB (default: etcd's own)"`
	Disk      Bytes             `yaml:"disk" min:"256MiB" doc:"give each data directory a filesystem of this size, such as 512MiB"`
	Snapshots int               `yaml:"snapshot-count" min:"0" doc:"raft entries between a member's snapshots (default: etcd's own)"`
	CatchUp   int               `yaml:"catch-up-entries" min:"0" doc:"raft entries that a member keeps for slow followers (default: etcd's own)"`
	Peers     string            `yaml:"peers" default:"lab" oneof:"lab loopback" doc:"peer URLs: lab (the host's address) or loopback (http://127.0.0.1, which no other member can join)"`
	Leased    bool              `yaml:"leased-addresses" json:",omitempty" doc:"run the cluster on secondary host addresses, which the renumber fault takes away"`
	Discovery string            `yaml:"discovery" default:"static" oneof:"static dns" doc:"how members find each other: static (a list) or dns (SRV records)"`
	Etcd      string            `yaml:"etcd" input:"path" doc:"etcd version to run, such as 3.5.12, or a directory with etcd, etcdctl and etcdutl"`
	EtcdOf    map[string]string `yaml:"etcd-of" input:"path" doc:"the same for individual members, as NAME: RELEASE or NAME: DIRECTORY"`
	Revive    bool              `yaml:"revive" doc:"restart a member that exits on its own, as systemd does"`
	Flags     map[string]string `yaml:"flags" settings:"yes" doc:"extra etcd settings, named as on its command line, in its environment or in its configuration file"`
	Kube      Kubernetes        `yaml:"kubernetes" json:",omitzero" doc:"run Kubernetes on the cluster's nodes"`
	Adopt     *Adopt            `yaml:"adopt" doc:"use an existing cluster instead of creating one"`

	Sites      map[string][]string `yaml:"sites" json:",omitempty" doc:"members by site, such as east: [m1, m2]; a site's name is a selector"`
	RoundTrips RoundTrips          `yaml:"round-trips" json:",omitempty" doc:"round trip between all sites, or by pair: {a-b: 70ms}"`

	// Origin is nil unless the lab is made like one of the user's clusters.
	Origin *Origin `yaml:"-" json:",omitempty"`

	// FlagsAreCopied says that Flags were read from another cluster, so an unknown one is not the user's mistake.
	FlagsAreCopied bool `yaml:"-" json:",omitempty"`

	// PowerCuts asks hosts whose page cache survives a power cut to record what their members sync. That slows every sync down.
	PowerCuts bool `yaml:"-" json:",omitempty"`

	Slower int `yaml:"-" json:"slower,omitempty"` // how many times slower its machines are than most, see drill.SlowDown; 0 when they are not
}

// Kubernetes is the `kubernetes:` part of a cluster.
type Kubernetes struct {
	ControlPlanes int               `yaml:"control-planes" min:"0" max:"9" doc:"number of nodes with an API server"`
	Workers       int               `yaml:"workers" min:"0" max:"9" doc:"number of nodes that only run Pods; sets up all nodes with kubeadm"`
	Kubeadm       bool              `yaml:"kubeadm" doc:"set up the control planes with kubeadm, so that they run Pods"`
	ExternalEtcd  bool              `yaml:"external-etcd" doc:"run the API servers on their own nodes, without etcd"`
	OnSpares      bool              `yaml:"spare-kubelets" json:",omitempty" doc:"give the spare nodes idle kubelets, so that a Kubernetes backup can be restored onto them"`
	Balancer      string            `yaml:"balancer" oneof:"haproxy nginx envoy" doc:"load balancer in front of the API servers, on its own node"`
	VirtualIP     string            `yaml:"virtual-ip" doc:"address that two balancers share through keepalived; auto picks a free one in the lab's network"`
	Controllers   bool              `yaml:"controllers" doc:"run kube-controller-manager and kube-scheduler alongside each API server"`
	Encrypt       bool              `yaml:"encrypt" doc:"have the API servers encrypt Secrets before storing them in etcd"`
	APIFlags      map[string]string `yaml:"api-flags" doc:"extra API server flags, as FLAG: VALUE"`

	Isolated bool `yaml:"-" json:",omitempty"` // the API servers connect to nothing but etcd
}

// HasPods tells whether the nodes have kubelets, which run Pods.
func (k Kubernetes) HasPods() bool { return k.Kubeadm || k.Workers > 0 }

func (k Kubernetes) countBalancers() int {
	switch {
	case k.Balancer == "":
		return 0
	case k.VirtualIP == "":
		return 1
	}
	return 2
}

// Valid refuses what does not go together.
func (k Kubernetes) Valid() error {
	if k.ControlPlanes == 0 {
		for key, given := range map[string]bool{"workers": k.Workers > 0, "kubeadm": k.Kubeadm, "external-etcd": k.ExternalEtcd, "balancer": k.Balancer != "", "controllers": k.Controllers, "encrypt": k.Encrypt, "api-flags": len(k.APIFlags) > 0} {
			if given {
				return KeyErrorf("{" + key + "}: expected with {control-planes} only")
			}
		}
	}
	if k.OnSpares && (!k.HasPods() || k.Balancer != "") {
		return KeyErrorf("{spare-kubelets}: expected with {kubeadm} or {workers}, and without a balancer")
	}
	if k.VirtualIP != "" && k.Balancer == "" {
		return KeyErrorf("{virtual-ip}: expected with a balancer only")
	}
	if k.VirtualIP != "" && k.VirtualIP != AutoIP && net.ParseIP(k.VirtualIP) == nil {
		return KeyErrorf("{virtual-ip}: %q: expected an IP address or %s", k.VirtualIP, AutoIP)
	}
	return nil
}

// AutoIP is the VirtualIP that lets the driver find a free address.
const AutoIP = "auto"

// Bytes is a size such as 16MiB; a bare number counts bytes.
type Bytes int64

// String is the size with the largest unit that keeps it whole.
func (b Bytes) String() string {
	for _, u := range []struct {
		name string
		n    Bytes
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
		if b >= u.n && b%u.n == 0 {
			return fmt.Sprintf("%d%s", b/u.n, u.name)
		}
	}
	return fmt.Sprintf("%dB", int64(b))
}

// BackupsDir is where a lab has its snapshots and backups, in Cluster.Dir.
const BackupsDir = "backups"

// Cluster is a lab that is up: hosts, the members on them and how to reach
// both. It is made by a Driver and safe for concurrent use; Members changes
// only through Join and Retire.
type Cluster struct {
	ID     string
	Driver string
	Spec   Spec
	Nodes  []*Node     // those with an etcd, spare ones included, in order of name
	Others []*Node     // those without an etcd: workers, balancers, control planes
	TLS    *tls.Config // for clients; nil without TLS. Never write to it
	Links  Links       // nil where the driver lacks CapLinks
	Tracer Tracer      // nil where the driver lacks CapTrace
	DNS    DNS         // nil unless Spec.ByDNS
	// LinksBy says what carries out the rules of Links, for the report: "proxy"
	// (etcdrill itself), "nft+netem" (the hosts' kernels), "nft, proxy for delays".
	LinksBy string
	// Forbids tells whether a fault must not befall a member's host; nil: all may.
	Forbids func(member, fault string) bool
	// DeadMan is nil where labs end with their owner, so that nothing is left to
	// undo.
	DeadMan DeadMan
	// Relocate writes down that members have other URLs, each changed by a function. It is nil where
	// they never have.
	Relocate func(change func(url string) string) error
	// Shared is nil where only this machine can use the lab.
	Shared Shared
	// Halts each wait for something that makes the lab useless: a host shows another key
	// than before, the container engine went away, a dead man's switch fell. They return
	// why, or nil when ctx ends.
	Halts        []func(ctx context.Context) error
	Capabilities Capabilities
	Dir          string // directory of the lab on this machine: cleanup log and, for the user, keys
	// NoRoute says that this machine reaches the addresses of the lab only through Host.Dial, as with containers in a VM.
	NoRoute bool
	// Found says what an adopted cluster was found to be, a line for each member.
	Found []string
	// StartDelay is how long a supervisor may wait before it starts a member. Each step of an operation gets that much longer.
	StartDelay time.Duration

	largest int64 // see ExpectData. No atomic.Int64, because clusters are copied
}

// Node is one named place in a lab, with its host and what runs there.
type Node struct {
	Name string
	// KubeName is its name in Kubernetes, if that is another one: kubeadm takes the name of the
	// host.
	KubeName string
	// Leased is the address at which its programs were set up, if the lab has Spec.Leased.
	Leased string

	Host   Host
	Power  Power      // of the host; use it only with CapPower
	Etcd   Etcd       // its Service is nil on nodes without an etcd
	Others []*Process // beside etcd, such as an API server
	// Gateway leads the API server to members on other nodes while the etcd of its own node
	// is no member. It is nil on nodes without both.
	Gateway *Process
}

// Etcd is the etcd service of a node: its process, addresses and files. Spare
// nodes have one too, so that they can become members at any time.
// Whether it is a member just now is said by the cluster itself, not here.
type Etcd struct {
	Service
	ClientURL string // for clients outside of the hosts
	LocalURL  string // for commands that run on the host itself: past the links
	PeerURL   string // for the other members; part of the member's identity
	PeerBind  string // URL it listens on for them, where that is not PeerURL; else empty
	Advertise string // URL for clients that it tells the cluster, where that is not ClientURL; else empty
	HealthURL string // plain http on loopback of the host: /livez, /readyz, /health, /metrics
	DataDir   string // absolute path on the host
	WALDir    string // the setting wal-dir, as a path on the host; empty: the WAL is in DataDir
	Config    string // absolute path on the host of etcd's configuration file; empty: an adopted one that has none
	PKI       string // absolute path on the host of its certificates; empty without TLS
	Bin       string // directory on the host with etcd, etcdctl and etcdutl; empty where nothing may be put on the host
	// HealthTLS is for HealthURL where that is https, as it may be of an adopted
	// member; else nil.
	HealthTLS *tls.Config
	// Started has the settings with which an adopted member was started, by their keys in a
	// configuration file. It is nil for a member that etcdrill has set up.
	Started map[string]string
	// Files are other files on the host from which an adopted member gets settings, such as a script or that of Compose.
	Files []string
	// Source is set for an adopted member in a unit, and Manifest for one in a static Pod.
	Source   SettingsSource
	Manifest string
	// Address is that of an adopted member whose host had moved, if PeerURL does not show it. It changes with the member.
	Address string
	// InContainer says that an adopted member runs in a container, and keeps its settings. Container is the name of that,
	// unless a unit makes it at each start.
	InContainer bool
	Container   string
	// HasStartScript says that its container runs a script before etcd, which may delete data that it takes for wrong.
	HasStartScript bool
	// AsideDir is where operations keep its old data, on the filesystem of DataDir. If it is empty, that is DataDir itself.
	AsideDir string
	// MemoryLimit is that of an adopted member, in bytes. It is 0 if none is known.
	MemoryLimit int64
	// Restriction says what etcdrill can't do to an adopted member.
	Restriction Restriction
	// SilentAt is when the driver has waited for its answer in vain, while it opened the cluster. Otherwise it is zero.
	SilentAt time.Time

	Runner Runner // nil where the kubelet can't run it
}

// MemberName is the name that the node's etcd has in its cluster: that of the node, unless the
// member was there before the lab.
func (n *Node) MemberName() string { return cmp.Or(n.Etcd.Started["name"], n.Name) }

// AsidePath is where an operation keeps data of the node's etcd under a name.
func (n *Node) AsidePath(name string) string {
	return path.Join(cmp.Or(n.Etcd.AsideDir, n.Etcd.DataDir), name)
}

// FirstAddr is the address at which the programs of a node are set up.
func (n *Node) FirstAddr() string { return cmp.Or(n.Leased, n.Host.Addr()) }

// AllNodes lists the nodes with an etcd and those without.
func (c *Cluster) AllNodes() []*Node { return slices.Concat(c.Nodes, c.Others) }

// Only is the same lab with some of its nodes.
func (c *Cluster) Only(keep func(*Node) bool) *Cluster {
	part, drop := *c, func(m *Node) bool { return !keep(m) }
	part.Nodes, part.Others = slices.DeleteFunc(slices.Clone(c.Nodes), drop), slices.DeleteFunc(slices.Clone(c.Others), drop)
	return &part
}

// Node finds a node by name.
func (c *Cluster) Node(name string) (*Node, error) {
	for _, m := range c.AllNodes() {
		if m.Name == name {
			return m, nil
		}
	}
	return nil, &UnknownNodeError{Name: name, Nodes: c.Names()}
}

// UnknownNodeError says that a lab has no node of that name.
type UnknownNodeError struct {
	Name  string
	Nodes []string // that the lab has
}

func (e *UnknownNodeError) Error() string {
	return fmt.Sprintf("no member %q in this lab: it has %s", e.Name, strings.Join(e.Nodes, ", "))
}

// Hosts lists the hosts of all nodes.
func (c *Cluster) Hosts() []Host {
	var out []Host
	for _, n := range c.AllNodes() {
		out = append(out, n.Host)
	}
	return out
}

// Names lists all nodes.
func (c *Cluster) Names() []string {
	var out []string
	for _, m := range c.AllNodes() {
		out = append(out, m.Name)
	}
	return out
}

// Status is what one look at one node found.
type Status struct {
	Name     string   `json:"name"`
	Up       bool     `json:"up"`              // it answered a status request
	Error    string   `json:"error,omitempty"` // why it did not
	ID       string   `json:"id,omitempty"`    // member id, hexadecimal
	Cluster  string   `json:"cluster,omitempty"`
	Leader   string   `json:"leader,omitempty"` // id of the leader that it knows; empty = none
	Role     string   `json:"role,omitempty"`   // "leader", "follower", "learner", "none" (up, knows no leader)
	Term     uint64   `json:"term,omitempty"`
	Index    uint64   `json:"index,omitempty"`
	Applied  uint64   `json:"applied,omitempty"`
	Revision int64    `json:"revision,omitempty"`
	DBSize   int64    `json:"db,omitempty"`
	Version  string   `json:"version,omitempty"`
	Alarms   []string `json:"alarms,omitempty"`
	// Absent: a spare node, or one whose member was removed.
	Absent bool `json:"absent,omitempty"`
}

// IsSame tells whether two statuses of a member differ only in its log and the size of its database.
func (s Status) IsSame(as Status) bool {
	return s.Up == as.Up && s.Role == as.Role && s.Term == as.Term && s.Leader == as.Leader && s.Version == as.Version &&
		s.Absent == as.Absent && s.ID == as.ID && slices.Equal(s.Alarms, as.Alarms)
}

// Selector is what `member:` takes: a word such as "leader", or names such as
// "m1, m3". The engine resolves it right before the step, see ResolveSelector.
type Selector struct {
	Text  string   `json:"text"`            // as written
	Names []string `json:"names,omitempty"` // as resolved
}

// Selectors are the words that a Selector may be instead of names.
var Selectors = map[string]string{
	"leader":    "the current leader",
	"followers": "all voting members except the leader",
	"follower":  "one follower, chosen by the seed",
	"minority":  "as many members as can be lost, including the leader",
	"majority":  "a quorum of the voters, such as 2 of 3 or 3 of 4, including the leader",
	"learner":   "the learners",
	"voters":    "all voting members",
	"all":       "all members, learners included",
	"random":    "one member, chosen by the seed",
	"spare":     "the first host without a member",
	"down":      "members that do not answer",
	"up":        "members that answer",
}

func (t Selector) String() string {
	if n := strings.Join(t.Names, ", "); n != "" && n != t.Text {
		return t.Text + " (" + n + ")"
	}
	return t.Text
}

// Quorum is how many of n voting members must agree: more than half.
func Quorum(n int) int { return n/2 + 1 }

// Tolerates is how many of n voting members may be lost.
func Tolerates(n int) int { return n - Quorum(n) }

// ResolveSelector finds the nodes that a selector means. The same statuses and the
// same state of r give the same names. No node at all is an error.
func ResolveSelector(role string, look []Status, r *rand.Rand) ([]string, error) {
	var voters, followers, learners, all, spare, down, up []string
	found, _ := FindLeader(look)
	leader := found.Name
	for _, s := range look {
		if s.Absent {
			spare = append(spare, s.Name)
			continue
		}
		all = append(all, s.Name)
		if !s.Up {
			down = append(down, s.Name)
		} else {
			up = append(up, s.Name)
		}
		if s.Role == "learner" {
			learners = append(learners, s.Name)
			continue
		}
		voters = append(voters, s.Name)
		if s.Name != leader {
			followers = append(followers, s.Name)
		}
	}
	one := func(from []string) ([]string, error) {
		if len(from) == 0 {
			return nil, fmt.Errorf("no member is %q now", role)
		}
		return []string{from[r.IntN(len(from))]}, nil
	}
	some := func(from []string) ([]string, error) {
		if len(from) == 0 {
			return nil, fmt.Errorf("no member is %q now", role)
		}
		return slices.Clone(from), nil
	}
	// The leader first, then the others in an order drawn from the seed.
	lossy := func(n int) ([]string, error) {
		rest := slices.DeleteFunc(slices.Clone(voters), func(s string) bool { return s == leader })
		r.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
		if leader != "" {
			rest = append([]string{leader}, rest...)
		}
		if n < 1 || n > len(rest) {
			return nil, fmt.Errorf("no %s of %d voting members", role, len(voters))
		}
		pick := rest[:n]
		sort.Strings(pick)
		return pick, nil
	}
	switch role {
	case "leader":
		if leader == "" {
			return nil, fmt.Errorf("the cluster has no leader")
		}
		return []string{leader}, nil
	case "followers":
		if leader == "" {
			return nil, fmt.Errorf("the cluster has no leader, so there are no followers")
		}
		return some(followers)
	case "follower":
		if leader == "" {
			return nil, fmt.Errorf("the cluster has no leader, so there are no followers")
		}
		return one(slices.DeleteFunc(slices.Clone(followers), func(s string) bool { return slices.Contains(down, s) }))
	case "minority":
		return lossy(Tolerates(len(voters)))
	case "majority":
		return lossy(Quorum(len(voters)))
	case "learner":
		return some(learners)
	case "voters":
		return some(voters)
	case "all":
		return some(all)
	case "random":
		return one(all)
	case "spare":
		if len(spare) == 0 {
			return nil, Errorf("no spare host is left: raise `%s`", Etcdrill("up", "--spares").InDrills("cluster.spares"))
		}
		return spare[:1], nil
	case "down":
		return some(down)
	case "up":
		return some(up)
	}
	var names []string
	for n := range strings.SplitSeq(role, ",") {
		n = strings.TrimSpace(n)
		if !slices.ContainsFunc(look, func(s Status) bool { return s.Name == n }) {
			return nil, explainUnknownNode(n, look)
		}
		names = append(names, n)
	}
	return names, nil
}

func explainUnknownNode(name string, look []Status) error {
	var nodes []string
	for _, s := range look {
		nodes = append(nodes, s.Name)
	}
	selectors := strings.Join(slices.Sorted(maps.Keys(Selectors)), ", ")
	return fmt.Errorf("there is no node or selector named %q. Nodes: %s. Selectors: %s", name, strings.Join(nodes, ", "), selectors)
}

// SelectorNames lists the roles in order.
func SelectorNames() []string { return slices.Sorted(maps.Keys(Selectors)) }

// Long is how long something may take on the machines of a cluster that takes
// this long elsewhere.
func (s *Spec) Long(t time.Duration) time.Duration { return t * time.Duration(max(1, s.Slower)) }
