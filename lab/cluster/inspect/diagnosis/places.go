package diagnosis

import (
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
)

// Hosts are machines or containers, on which any servers may be found.
type Hosts struct {
	Ways []lab.Host
	// Seen is what Discover has found on them. It may be nil.
	Seen []found.Host
	// Login also has a unit if only the cluster of that counts.
	Login lab.Adopt
}

func onEach[T any](ctx context.Context, items []T, do func(ctx context.Context, i int)) {
	ctx, cancel := context.WithTimeout(ctx, hostLimit)
	defer cancel()
	_ = lab.Each(items, func(i int, _ T) error {
		do(ctx, i)
		return nil
	})
}

// Discover finds the servers on all hosts at once.
func Discover(ctx context.Context, ways []lab.Host, unit string) []found.Host {
	seen := make([]found.Host, len(ways))
	onEach(ctx, ways, func(ctx context.Context, i int) { seen[i] = supervisors.Read(ctx, ways[i], found.UnitName(unit)) })
	found.FindUses(seen)
	return seen
}

func (p Hosts) discover(ctx context.Context, s *Survey) {
	s.Access = ByHosts
	s.Hosts = p.Seen
	if s.Hosts == nil {
		s.Hosts = Discover(ctx, p.Ways, p.Login.Unit)
	}
	found.KeepUnit(s.Hosts, p.Login.Unit)
	wantOnlyCluster(s.Hosts)

	samplers := make([][]func(context.Context), len(p.Ways))
	onEach(ctx, p.Ways, func(ctx context.Context, i int) {
		for _, x := range s.Hosts[i].Servers {
			samplers[i] = append(samplers[i], x.WatchCPU(ctx, p.Ways[i]))
		}
	})
	s.samplers = slices.Concat(samplers...)

	found.Ask(ctx, s.Hosts, p.Ways, p.Login)
	s.wantDisabledMembers()
	onEach(ctx, p.Ways, func(ctx context.Context, i int) { s.Hosts[i].ReadDetails(ctx, p.Ways[i]) })
	s.Upgrades = ReadUpgrades(ctx, s.Hosts, p.Ways)
	for i, h := range s.Hosts {
		for _, x := range h.Servers {
			s.nodes[x] = x.AsClientSees(p.Ways[i])
		}
	}
}

func (p Hosts) newClients() *lab.Cluster { return found.NewClients(p.Login) }

// wantOnlyCluster makes stopped units count that don't start at boot, if the hosts have nothing else that could be meant.
func wantOnlyCluster(hosts []found.Host) {
	for _, h := range hosts {
		if h.Product != nil || slices.ContainsFunc(h.Servers, func(s *found.Server) bool { return s.Wanted }) {
			return
		}
	}
	for _, s := range found.ListServers(hosts) {
		s.Wanted = true
	}
}

// wantDisabledMembers makes stopped units count that don't start at boot, if their clusters still need them. Otherwise their
// data would stay unread.
func (s *Survey) wantDisabledMembers() {
	all := s.listServers()
	needed := slices.DeleteFunc(slices.Clone(all), func(x server) bool {
		return !isListed(s.Hosts, x.Server) && !x.isMissedBy(all) && !x.isEmptyMemberOf(all)
	})
	for _, x := range needed {
		x.Wanted = true
	}
}

// isMissedBy tells that the server has data, and that its peers don't serve. They may have lost the member list that names it.
func (s server) isMissedBy(all []server) bool {
	hasPeer := false
	for _, other := range all {
		tookItsPlace := other.host == s.host && address.SharePort(other.Settings.AdvertisedPeerURLs(), s.Settings.AdvertisedPeerURLs())
		switch {
		case !other.Wanted:
		case tookItsPlace, s.isRelated(other) && other.Answer.Serves():
			return false
		case s.isRelated(other):
			hasPeer = true
		}
	}
	return hasPeer && s.Data == survey.Present
}

// Nodes are those of a cluster that a driver has opened. The host of a member that has a leader is not read at all.
type Nodes struct {
	Cluster *lab.Cluster
	Look    []lab.Status
}

func (p Nodes) discover(ctx context.Context, s *Survey) {
	reader := survey.Glance(p.Cluster, p.Look)
	limited, cancel := p.Cluster.WithTimeout(ctx, hostLimit)
	defer cancel()
	// A record says what could not be read in time.
	_ = reader.Read(limited, survey.Files, reader.Records.Where(func(r *survey.Record) bool { return !r.Answer.Serves() })...)
	_ = reader.Read(ctx, survey.Sides)
	_ = reader.Read(ctx, survey.Addresses)

	s.Access = ByNodes
	s.Reader = reader
	s.Moves = reader.Moves
	s.Adopted = !p.Cluster.Spec.Target().CanDestroy
	s.addMembers(reader)
}

// addMembers leaves out the nodes that are no members, unless they have a cluster of their own.
func (s *Survey) addMembers(reader *survey.Reader) {
	split := reader.Split
	for _, r := range reader.Records {
		isApart := split.Separate && split.SideOf(r.Name) >= 0
		if r.Answer.Status.Absent && !isApart {
			continue
		}
		if split.Separate || split.SideOf(r.Name) >= 0 {
			r.Split = &split
		}
		s.add(found.ServerOf(*r, reader.Node(r).Etcd.DataDir), reader.Node(r))
	}
}

func (p Nodes) newClients() *lab.Cluster {
	return p.Cluster.Only(func(*lab.Node) bool { return false })
}
