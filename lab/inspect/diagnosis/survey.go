package diagnosis

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/health"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/supervisor/supervisors"
)

// Survey is all that was read and tested.
type Survey struct {
	Access   Access
	At       time.Time
	Hosts    []found.Host
	Upgrades []Upgrade                `json:",omitempty"`
	Adopted  bool                     `json:",omitempty"` // etcdrill did not set up the nodes
	Moves    []address.Change         `json:",omitempty"` // of nodes; hosts show their own
	Tests    map[string]health.Report // by cluster.key
	// Uncompared has the keys of the servers whose data could not be compared with the cluster's in time.
	Uncompared []string `json:",omitempty"`
	// Reader can read more of the nodes. It is nil if no driver has opened them.
	Reader *survey.Reader `json:"-"`
}

// Access is a way into a cluster.
type Access string

// With ByNodes and ByEndpoints, the servers are the members of one cluster. ByHosts may find any servers.
const (
	ByHosts     Access = "hosts"
	ByNodes     Access = "nodes"
	ByEndpoints Access = "endpoints"
)

// Options say how much a survey may do.
type Options struct {
	// Quick leaves out the proofs, as status does.
	Quick bool
	// Try starts etcd on a copy of a stopped member's data. It may be nil.
	Try func(context.Context, *lab.Node, *found.Server) *found.Trial
}

// hostLimit is how long each part of reading a host may take. It may be very busy.
const hostLimit = 2 * time.Minute

func onEach(ctx context.Context, ways []lab.Host, do func(ctx context.Context, i int)) {
	ctx, cancel := context.WithTimeout(ctx, hostLimit)
	defer cancel()
	_ = lab.Each(ways, func(i int, _ lab.Host) error {
		do(ctx, i)
		return nil
	})
}

// SurveyHosts completes what found.Read has seen, or reads that too if seen is nil. access has a login and a unit, as far as
// they were given. If a unit is named, only its cluster counts.
func SurveyHosts(ctx context.Context, seen []found.Host, ways []lab.Host, access lab.Adopt, o Options) *Survey {
	if seen == nil {
		seen = make([]found.Host, len(ways))
		onEach(ctx, ways, func(ctx context.Context, i int) {
			seen[i] = supervisors.Read(ctx, ways[i], found.UnitName(access.Unit))
		})
		found.FindUses(seen)
	}
	found.KeepUnit(seen, access.Unit)
	wantOnlyCluster(seen)
	s := &Survey{Access: ByHosts, At: time.Now(), Hosts: seen}

	samplers := make([][]func(context.Context), len(ways))
	onEach(ctx, ways, func(ctx context.Context, i int) {
		for _, server := range seen[i].Servers {
			samplers[i] = append(samplers[i], server.WatchCPU(ctx, ways[i]))
		}
	})
	found.Ask(ctx, seen, ways, access)
	onEach(ctx, ways, func(ctx context.Context, i int) {
		seen[i].ReadDetails(ctx, ways[i])
		seen[i].FindClosedParents(ctx, ways[i])
		seen[i].FindCopies(ctx, ways[i])
	})
	s.Upgrades = ReadUpgrades(ctx, seen, ways)

	for _, c := range s.listClusters() {
		clients := found.NewClients(access)
		for _, server := range c.servers {
			at := slices.IndexFunc(ways, func(h lab.Host) bool { return h.Name() == server.host.Name })
			clients.Nodes = append(clients.Nodes, server.AsClientSees(ways[at]))
			clients.Spec.Slower = max(clients.Spec.Slower, server.host.Slower())
		}
		s.test(ctx, c, clients, o)
	}
	onEach(ctx, ways, func(ctx context.Context, i int) {
		for _, sample := range samplers[i] {
			sample(ctx)
		}
	})
	return s
}

// wantOnlyCluster makes stopped units count that don't start at boot, if the hosts have nothing else that could be meant.
func wantOnlyCluster(hosts []found.Host) {
	var servers []*found.Server
	for _, h := range hosts {
		if h.Product != nil || slices.ContainsFunc(h.Servers, func(s *found.Server) bool { return s.Wanted }) {
			return
		}
		servers = append(servers, h.Servers...)
	}
	for _, s := range servers {
		s.Wanted = true
	}
}

// SurveyNodes surveys a cluster that a driver has opened. look is the status of its nodes. The host of a member that has a leader is
// not read at all.
func SurveyNodes(ctx context.Context, opened *lab.Cluster, look []lab.Status, o Options) *Survey {
	reader := survey.Glance(opened, look)
	limited, cancel := opened.WithTimeout(ctx, hostLimit)
	defer cancel()
	// A record says what could not be read in time.
	_ = reader.Read(limited, survey.Files, reader.Records.Where(func(r *survey.Record) bool { return !r.Answer.Serves() })...)
	_ = reader.Read(ctx, survey.Sides)
	_ = reader.Read(ctx, survey.Addresses)

	s := &Survey{Access: ByNodes, At: time.Now(), Moves: reader.Moves, Adopted: !opened.Spec.Target().CanDestroy, Reader: reader}
	split := reader.Split
	members := reader.Records.Where(func(r *survey.Record) bool {
		return !r.Answer.Status.Absent || split.Separate && split.SideOf(r.Name) >= 0
	})
	for _, r := range members {
		if split.Separate || split.SideOf(r.Name) >= 0 {
			r.Split = &split
		}
		s.Hosts = append(s.Hosts, found.Host{Name: r.Name, Servers: []*found.Server{found.ServerOf(*r, reader.Node(r).Etcd.DataDir)}})
	}
	for _, c := range s.listClusters() {
		s.test(ctx, c, opened.Only(func(m *lab.Node) bool { return members.Find(m.Name) != nil }), o)
	}
	return s
}

// test does what needs the cluster as a whole. clients has a node for each of its servers, in their order.
func (s *Survey) test(ctx context.Context, c *cluster, clients *lab.Cluster, o Options) {
	serving := slices.IndexFunc(c.servers, c.isServingVoter)
	late := make([]error, len(c.servers))
	_ = lab.Each(c.servers, func(i int, x server) error {
		if x.Stored.WAL && !x.IsReachable() && serving >= 0 {
			x.Only, late[i] = findOnly(ctx, clients, clients.Nodes[i], clients.Nodes[serving], o)
		}
		if x.needsTrial() && o.Try != nil {
			x.Trial = o.Try(ctx, clients.Nodes[i], x.Server)
			x.Cause = cmp.Or(x.Trial.Cause, x.Cause)
		}
		return nil
	})
	for i, x := range c.servers {
		if late[i] != nil {
			s.Uncompared = append(s.Uncompared, x.key())
		}
	}

	if !o.Quick {
		c.readLinks(ctx, clients)
	}

	scope := health.Agreement
	switch {
	case !c.serves:
		scope = health.MetricsOnly
	case c.count(isDown)+c.count(isLeaderless) > 0 || slices.ContainsFunc(c.servers, server.hasAlarm):
		scope = health.Commits
	}
	tested := clients.Only(func(m *lab.Node) bool {
		i := slices.Index(clients.Nodes, m) // workers are not among them
		return i >= 0 && c.isTested(c.servers[i])
	})
	if len(tested.Nodes) == 0 {
		return
	}
	if s.Tests == nil {
		s.Tests = map[string]health.Report{}
	}
	if o.Quick {
		s.Tests[c.key()] = health.Glance(ctx, tested, scope)
	} else {
		s.Tests[c.key()] = health.Prove(ctx, tested, scope, c.listReleases()...)
	}
}

func (c *cluster) isTested(s server) bool {
	return s.IsReachable() && !c.isLearner(s) && (s.Answer.Serves() || !c.serves)
}

func (s server) hasAlarm() bool { return len(s.Answer.Status.Alarms) > 0 }

// needsTrial tells that a server is down for a reason that has no name.
func (s server) needsTrial() bool {
	hasReason := s.Cause.Kind != "" || s.StoppedOnPurpose || s.Killed || s.Unmounted != ""
	return s.PID == 0 && s.Stored.WAL && !hasReason
}

// findOnly says what a member has that the cluster never had. Its error says that the time ran out. If such a
// member starts, it never answers, or takes the data of the others and loses its own.
func findOnly(ctx context.Context, c *lab.Cluster, m, other *lab.Node, o Options) (string, error) {
	limit := hostLimit
	if o.Quick {
		limit = 10 * time.Second
	}
	ctx, cancel := c.WithTimeout(ctx, limit)
	defer cancel()
	asking := *c
	asking.TLS = cmp.Or(c.TLS, other.Etcd.HealthTLS)
	if only, err := datadir.FindStoredHistory(ctx, &asking, m, other); err == nil && only.Any() {
		return only.String(), nil
	}
	return "", ctx.Err()
}

// Summarize has the states of all members.
func (s *Survey) Summarize() (all []survey.Summary) {
	for _, c := range slices.Concat(s.listClusters(), s.listSplits()) {
		id, _ := strconv.ParseUint(c.id, 16, 64)
		for _, x := range c.servers {
			all = append(all, x.Summarize(etcd.Membership{Cluster: id, Members: c.members}))
		}
	}
	return all
}
