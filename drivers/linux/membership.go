package linux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/found"
)

// readMembership finds out which member each etcd is, and refuses what is not one whole cluster. If the
// cluster has no quorum, its members tell what they know, and those that do not run have it in their data.
func (r *Record) readMembership(ctx context.Context, hosts []lab.Host) error {
	r.Spec.Members = 0
	for _, n := range r.Nodes {
		if n.Found != nil && !n.Found.Spare {
			r.Spec.Members++
		}
	}
	nodes, hosts := r.Nodes[:r.Spec.Members], hosts[:r.Spec.Members]
	if err := verifyOneCluster(nodes); err != nil {
		return err
	}
	l, err := assemble(*r, hosts)
	if err != nil {
		return err
	}
	list, err := r.findMembers(ctx, l)
	if err != nil {
		return err
	}
	var observer etcd.Observer
	defer observer.Close()
	look := observer.Look(ctx, l.Cluster)
	by := map[uint64]string{}
	for i := range nodes {
		n := &nodes[i]
		f := n.Found
		listed, ok := f.findListed(list)
		if !ok {
			return fmt.Errorf("%s: its etcd is no member of the cluster. Leave this host out by `hosts`", n.Name)
		}
		if other := by[listed.ID]; other != "" {
			return fmt.Errorf("%s and %s are both member %s: they are one host, or one cluster was copied", other, n.Name, listed.HexID())
		}
		by[listed.ID] = n.Name
		if len(listed.PeerURLs) == 0 || len(listed.ClientURLs) == 0 {
			return fmt.Errorf("%s: member %s lists no URL for peers, or none for clients", n.Name, listed.HexID())
		}
		f.ID, f.Version = listed.HexID(), cmp.Or(look[i].Version, f.server.Answer.Status.Version)
		f.PeerURL, f.ClientURL = listed.PeerURLs[0], listed.ClientURLs[0]
		f.listPorts(listed.ClientURLs, listed.PeerURLs)
		r.Spec.Heartbeat, r.Spec.Election = max(r.Spec.Heartbeat, f.Heartbeat), max(r.Spec.Election, f.Election)
		if i == 0 {
			r.Spec.Heartbeat, r.Spec.Election = f.Heartbeat, f.Election
		}
		if err := n.useListedAddress(ctx, hosts[i]); err != nil {
			return err
		}
	}
	for _, m := range list {
		switch {
		case m.Learner && !r.NoQuorum:
			return fmt.Errorf("member %s is a learner: promote or remove it first", m.HexID())
		case by[m.ID] != "", r.NoQuorum && !m.Started():
		default:
			if err := r.addLost(ctx, hosts[0], m); err != nil {
				return err
			}
			by[m.ID] = r.Lost[len(r.Lost)-1].Name
		}
	}
	return nil
}

// useListedAddress gives a node the address at which its member is listed, unless its host may have moved. If the
// member works at an address that its host has not, a router leads there.
func (n *Node) useListedAddress(ctx context.Context, h lab.Host) error {
	kept, err := address.ListKept(ctx, h)
	if err != nil {
		return err
	}
	s, listed := n.Found.server, net.ParseIP(hostOf(n.Found.PeerURL))
	own := slices.DeleteFunc(slices.Clone(n.addresses), func(a string) bool { return slices.Contains(kept, a) })
	move, old := s.FindMove([]string{n.Found.PeerURL}, own)
	works := s.Answer.Status.Leader != "" || s.Answer.Health == found.Healthy
	switch {
	case slices.Contains(kept, old) || move == found.Moved || move == found.MaybeMoved && !works:
		if old != listed.String() {
			n.Found.Address = old
		}
	case listed != nil && !listed.IsLoopback():
		n.Addr = listed.String()
	}
	return nil
}

// verifyOneCluster refuses members of several clusters.
func verifyOneCluster(nodes []Node) error {
	first := -1
	for i, n := range nodes {
		s := n.Found.server
		if n.Found.Cluster = s.Cluster; s.Cluster == "" {
			continue
		}
		if first < 0 {
			first = i
		}
		if other := nodes[first]; other.Found.Cluster != s.Cluster {
			return fmt.Errorf("the hosts disagree: %s is of cluster %s, %s of cluster %s. Leave out the hosts of the other cluster by `hosts`", other.Name, other.Found.Cluster, n.Name, s.Cluster)
		}
	}
	if first < 0 {
		return errors.New("no host has a member, or its data")
	}
	for i := range nodes {
		nodes[i].Found.Cluster = nodes[first].Found.Cluster
	}
	return nil
}

// quorumLimit is how long a cluster with a leader may take to answer.
const quorumLimit = 15 * time.Second

// findMembers reads the member list that a quorum agrees on. Without a quorum it is the list of the member
// that knows most.
func (r *Record) findMembers(ctx context.Context, l *linuxLab) ([]etcd.Listed, error) {
	var running []*lab.Node
	leads, unknown, asks := false, false, ""
	for i, m := range l.Nodes {
		s := r.Nodes[i].Found.server
		if s.PID == 0 {
			continue
		}
		running = append(running, m)
		a := s.Answer
		if a.Refusal == etcd.NeedsLogin {
			asks = m.Name
		}
		leads = leads || a.Status.Leader != "" || a.Health == found.Healthy
		unknown = unknown || !a.Status.Up && a.Health != found.NoLeader
	}
	if asks != "" && (r.Spec.Adopt == nil || r.Spec.Adopt.User == "") {
		return nil, fmt.Errorf("%s asks for a user and a password: name the user by --adopt-user", asks)
	}
	if len(running) == 0 {
		r.NoQuorum = true
		return r.chooseList(ctx, l)
	}
	limit := quorumLimit
	if !leads && !unknown { // there may have been an election
		limit /= 5
	}
	bound, cancel := context.WithTimeout(ctx, r.Spec.Long(limit))
	defer cancel()
	var list etcd.Membership
	err := lab.Until(bound, "the cluster to answer", func(ctx context.Context) (err error) {
		list, err = etcd.Members(ctx, l.Cluster, false, running...)
		return err
	})
	switch {
	case err == nil:
		return list.Members, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case hasLeader(ctx, l, running):
		return nil, err
	}
	r.NoQuorum = true
	return r.chooseList(ctx, l)
}

// hasLeader asks whether there is a leader now. One that has just lost the others does not know it at once.
func hasLeader(ctx context.Context, l *linuxLab, running []*lab.Node) bool {
	var observer etcd.Observer
	defer observer.Close()
	for _, s := range observer.Look(ctx, l.Cluster) {
		if s.Leader != "" && slices.ContainsFunc(running, func(m *lab.Node) bool { return m.Name == s.Name }) {
			return true
		}
	}
	return false
}

// chooseList finds the newest of the member lists that single members have.
func (r *Record) chooseList(ctx context.Context, l *linuxLab) ([]etcd.Listed, error) {
	var newest []etcd.Listed
	last := uint64(0)
	for i, m := range l.Nodes {
		s := r.Nodes[i].Found.server
		if len(s.Members) == 0 {
			continue
		}
		if at := max(s.Answer.Status.Applied, etcd.ReadApplied(ctx, m), 1); at > last {
			newest, last = s.Members, at
		}
	}
	if newest == nil {
		return nil, errors.New("it has no quorum, and no host tells which members it has")
	}
	return newest, nil
}

// findListed finds the member that an etcd is, or was before it lost its data.
func (f *Found) findListed(list []etcd.Listed) (etcd.Listed, bool) {
	is := func(m etcd.Listed) bool { return m.HexID() == f.server.Member }
	if f.server.Member == "" {
		own := strings.Split(f.All["initial-advertise-peer-urls"], ",")
		is = func(m etcd.Listed) bool {
			return slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(own, u) })
		}
	}
	i := slices.IndexFunc(list, is)
	if i < 0 {
		return etcd.Listed{}, false
	}
	return list[i], true
}
