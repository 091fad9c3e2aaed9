package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// cluster is an etcd cluster, as far as it is on the hosts.
type cluster struct {
	id      string // empty if it is unknown
	label   string // tells it from others in sentences
	servers []server
	members []etcd.Listed // the list of the server that knows most
}

// server is a server of etcd with its host.
type server struct {
	*found.Server
	host *found.Host
}

// condition is what is known of a member.
type condition int

const (
	unknown  condition = iota
	works              // it has a leader
	noLeader           // it answers, and has none
	down               // it was seen not to work
)

// groupServers finds out which servers are of one cluster. One that does not know its cluster belongs to
// the one that lists its name, or is alone.
func groupServers(hosts []found.Host) []*cluster {
	var out []*cluster
	var rest []server
	for i := range hosts {
		for _, s := range hosts[i].Servers {
			if !s.Wanted && s.PID == 0 && !isListed(hosts, s) {
				continue // an old one that was left there
			}
			if s.Split != nil {
				continue
			}
			if s.Cluster == "" {
				rest = append(rest, server{s, &hosts[i]})
				continue
			}
			at := slices.IndexFunc(out, func(c *cluster) bool { return c.id == s.Cluster })
			if at < 0 {
				at, out = len(out), append(out, &cluster{id: s.Cluster})
			}
			out[at].servers = append(out[at].servers, server{s, &hosts[i]})
		}
	}
	for _, c := range out {
		c.members = c.newestList()
	}
	for _, s := range rest {
		at := slices.IndexFunc(out, func(c *cluster) bool {
			return c.id == "" && slices.Equal(initialCluster(c.servers[0]), initialCluster(s)) && initialCluster(s) != nil || slices.ContainsFunc(c.members, func(m etcd.Listed) bool { return s.isMember(m) })
		})
		if at < 0 {
			at, out = len(out), append(out, &cluster{})
		}
		out[at].servers = append(out[at].servers, s)
	}
	for _, c := range out {
		c.label = "etcd"
		if len(out) > 1 {
			c.label = "the etcd of " + string(c.servers[0].Use)
			if c.servers[0].Use == "" || c.servers[0].Use == found.UseOther {
				c.label = "the etcd with data in " + c.servers[0].DataDir
			}
		}
	}
	return out
}

// isListed tells whether a running member knows the server as one of its cluster.
func isListed(hosts []found.Host, s *found.Server) bool {
	for _, h := range hosts {
		for _, o := range h.Servers {
			if o.Answer.Status.Up && o.Cluster == s.Cluster && slices.ContainsFunc(o.Members, func(m etcd.Listed) bool { return m.HexID() == s.Member }) {
				return true
			}
		}
	}
	return false
}

func initialCluster(s server) []string {
	all := s.Settings.All["initial-cluster"]
	if !strings.Contains(all, ",") {
		return nil // one member alone is of no other cluster
	}
	out := strings.Split(all, ",")
	slices.Sort(out)
	return out
}

// newestList is the member list of the server that has applied most. One that does not answer may have
// an old list in its data.
func (c *cluster) newestList() []etcd.Listed {
	best := slices.MaxFunc(c.servers, func(a, b server) int {
		if a.Answer.Status.Up != b.Answer.Status.Up {
			if a.Answer.Status.Up {
				return 1
			}
			return -1
		}
		if by := int(a.Answer.Status.Term) - int(b.Answer.Status.Term); by != 0 {
			return by
		}
		return len(a.Members) - len(b.Members)
	})
	return best.Members
}

// isMember tells whether the server is a member in a list.
func (s server) isMember(m etcd.Listed) bool {
	if s.Member != "" {
		return m.HexID() == s.Member
	}
	if m.Name == "" || m.Name != s.Settings.Name {
		return false
	}
	return slices.ContainsFunc(m.PeerURLs, func(u string) bool {
		return slices.Contains(strings.Split(s.Settings.All["initial-advertise-peer-urls"], ","), u)
	})
}

func (s server) condition() condition {
	a := s.Answer
	switch {
	case s.PID == 0 && s.Starting && !s.Restarting, s.Problem != "":
		return unknown
	case s.PID == 0:
		return down
	case a.Status.Up && a.Status.Leader != "", a.Health == found.Healthy, a.Health == found.Sick:
		return works // it checks for a leader first
	case a.Status.Up, a.Health == found.NoLeader:
		return noLeader
	case a.Refusal == etcd.NoAnswer, a.Refusal == etcd.ClosedPort:
		return down
	}
	return unknown
}

// member is a line of the member list with what is known of it.
type member struct {
	etcd.Listed
	name string // of its host, or of the member if that is on none of the hosts
	on   *server
	is   condition
}

// listMembers finds out how all voting members are. Without a list, they are the servers on the hosts.
func (c *cluster) listMembers(hosts []found.Host) (out []member, complete bool) {
	for _, m := range c.members {
		if m.Learner {
			continue
		}
		x := member{Listed: m, name: m.Name}
		if at := slices.IndexFunc(c.servers, func(s server) bool { return s.isMember(m) }); at >= 0 {
			x.on = &c.servers[at]
			x.name, x.is = x.on.host.Name, x.on.condition()
		} else {
			x.is = c.reach(m)
			if h := c.findHost(hosts, m); h != nil {
				x.name = h.Name
			} else if x.name == "" {
				x.name = strings.Join(m.PeerURLs, ",")
			}
		}
		out = append(out, x)
	}
	if len(out) > 0 {
		slices.SortFunc(out, func(a, b member) int { return strings.Compare(a.name, b.name) })
		return out, true
	}
	for i := range c.servers {
		s := &c.servers[i]
		out = append(out, member{name: s.host.Name, on: s, is: s.condition()})
	}
	return out, false
}

// reach finds out whether members connect to one that is on none of the hosts. It may work although one of
// them can't reach it.
func (c *cluster) reach(m etcd.Listed) condition {
	seen := unknown
	for _, s := range c.servers {
		for _, u := range m.PeerURLs {
			switch s.host.Reached[u] {
			case found.Open:
				return unknown // something listens there
			case found.Closed, found.Silent:
				seen = down
			}
		}
	}
	return seen
}

// explain says what is wrong with the cluster as a whole, and then with its members.
func (c *cluster) explain(hosts []found.Host) []Finding {
	members, complete := c.listMembers(hosts)
	var up, alone, lost, unasked []string
	for _, m := range members {
		switch m.is {
		case works:
			up = append(up, m.name)
		case noLeader:
			alone = append(alone, m.name)
		case down:
			lost = append(lost, m.name)
		default:
			unasked = append(unasked, m.name)
		}
	}
	n := len(members)
	out := append(c.explainAlarms(), c.explainReleases()...)
	moved := findMoved(members, found.Moved)
	perhaps := findMoved(members, found.MaybeMoved)
	switch {
	case len(up) == 0 && len(moved) > 0 && (len(alone)+len(lost) > 0 || slices.ContainsFunc(moved, func(m member) bool { return m.on.Starting })):
		out = append(out, c.explainMoved(moved, n))
	case len(up) == 0 && (len(alone) > 0 || complete && len(lost) > n-lab.Quorum(n)):
		out = append(out, addPossibleMove(c.explainQuorum(members, n), perhaps))
	case len(up) > 0 && len(alone) > 0:
		out = append(out, c.explainCut(members, alone, up))
	case n == 1 && complete:
		out = append(out, Finding{Advice, "", c.label + " has only one member: if its host is lost, so is all data since the last snapshot", []string{"# use three members"}, later})
	case n%2 == 0 && complete && len(lost) == 0 && len(unasked) == 0:
		out = append(out, Finding{Advice, "", fmt.Sprintf("%s has %d members, and tolerates the loss of %d, the same as %d members", c.label, n, lab.Tolerates(n), n-1), []string{"# add or remove one"}, later})
	}
	if len(up) > 0 {
		for _, m := range perhaps {
			if m.is != works {
				out = append(out, addPossibleMove(Finding{Unknown, m.name, "it is not working as a member of " + c.label, nil, unreachable}, []member{m}))
			}
		}
		for _, m := range moved {
			if m.is != works {
				out = append(out, Finding{Now, m.name, fmt.Sprintf("it is a member of %s at %s, but its host has different addresses", c.label, m.findOld()), m.on.adviseReaddress(), otherAddresses})
			}
		}
	}
	for _, m := range members {
		h := c.findHost(hosts, m.Listed)
		switch {
		case m.on != nil || m.is != down || len(moved) > 0 || h != nil && h.Problem != "":
		case h != nil:
			out = append(out, Finding{Now, h.Name, fmt.Sprintf("member %s of %s is not running, as far as etcdrill can tell: nothing answers at %s, and nothing shows what starts it", m.Listed.Name, c.label, strings.Join(m.PeerURLs, ", ")),
				[]string{"docker ps -a", "systemctl list-units --all '*etcd*'"}, memberDown})
		default:
			out = append(out, Finding{Now, "", fmt.Sprintf("member %s of %s does not answer the others at %s. Its host is not in the inventory", m.name, c.label, strings.Join(m.PeerURLs, ", ")),
				[]string{"# check its host. Remove the member only if its host will not come back"}, memberDown})
		}
	}
	for _, s := range c.servers {
		out = append(out, c.explainServer(s, len(up) > 0)...)
	}
	return out
}

// findHost finds the host that a member is on by its URLs; nil if it is none of them. A server may know it by
// a name that its host does not know.
func (c *cluster) findHost(hosts []found.Host, m etcd.Listed) *found.Host {
	urls := slices.Clone(m.PeerURLs)
	for _, s := range c.servers {
		for _, u := range m.PeerURLs {
			urls = append(urls, s.host.Resolve(u))
		}
	}
	at := slices.IndexFunc(hosts, func(h found.Host) bool { return isAt(h, urls) })
	if at < 0 {
		return nil
	}
	return &hosts[at]
}

// isAt tells whether one of the URLs is that of a host.
func isAt(h found.Host, urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { at, _ := found.HasAddress([]found.Host{h}, u); return at })
}

// explainQuorum counts the members that have no leader, and says how many must start.
func (c *cluster) explainQuorum(members []member, n int) Finding {
	var why []string
	started, certain, asked, empty, damaged := 0, true, server{}, 0, 0
	for _, m := range members {
		switch {
		case m.is == noLeader:
			started++
			why = append(why, m.name+" has no leader")
		case m.on == nil && m.is == down:
			why = append(why, m.name+" can't be reached")
		case m.is == down && m.on.PID == 0:
			why = append(why, m.name+" is not running")
			if m.on.Data == found.Missing {
				empty++
			} else if m.on.Cause.IsDamage() {
				damaged++
			}
		case m.is == down:
			started++
			why = append(why, m.name+" does not answer")
		default:
			certain = false
			why = append(why, m.name+" could not be queried")
		}
		if m.on != nil {
			asked = *m.on
		}
	}
	fix := fmt.Sprintf("# %d of the %d members must be running and able to reach each other. Until then, all data stays on their disks", lab.Quorum(n), n)
	if missing := lab.Quorum(n) - started; missing > 0 && certain {
		fix = fmt.Sprintf("# start %d more of the %d members. Until then, all data stays on their disks", missing, n)
	}
	switch {
	case empty == n:
		fix = "# no member has data where its settings say. Are their disks mounted?"
	case n-empty < lab.Quorum(n):
		fix = fmt.Sprintf("# %d of the %d members have no data. Find their disks first. If these are lost, the others still have data: `etcdrill help incidents`", empty, n)
	}
	fixes := []string{fix}
	if usable := n - empty - damaged; damaged > 0 && usable < lab.Quorum(n) {
		fixes = []string{fmt.Sprintf("# only %d of the %d members can start with their data, so the cluster must be rebuilt from what is left. Don't delete any files", usable, n)}
		if command := asked.adviseRecover(); command != nil {
			if usable == 0 {
				fixes = append(fixes, "# this salvages the damaged files, as `etcdrill salvage` does with a copy of them:")
			}
			fixes = append(fixes, command...)
		} else {
			fixes = append(fixes, "# make a snapshot from the data directories of all stopped members, or take a backup:",
				lab.Quote([]string{"etcdrill", "salvage", asked.DataDir})+" --save FILE")
			fixes = append(fixes, asked.Fill(asked.Manager.Restore)...)
		}
	}
	if asked.Server != nil && (asked.WhyNotAdopted() != "" || asked.InContainer()) && asked.Manager.Never != "" {
		fixes = append(fixes, "# never "+asked.Manager.Never)
	}
	return Finding{Now, "", fmt.Sprintf("%s has no quorum, so it refuses all writes: %s", c.label, strings.Join(why, ", ")), fixes, quorum}
}

// explainCut is about members that can't reach the leader, which others can.
func (c *cluster) explainCut(members []member, alone, up []string) Finding {
	var closed []string
	for _, m := range members {
		if m.on == nil || m.is != noLeader {
			continue
		}
		for u, r := range m.on.host.Reached {
			if (r == found.Closed || r == found.Silent) && slices.ContainsFunc(members, func(o member) bool { return o.is == works && slices.Contains(o.PeerURLs, u) }) {
				closed = append(closed, fmt.Sprintf("# %s can't connect to %s", m.name, u))
			}
		}
	}
	slices.Sort(closed)
	if len(closed) == 0 {
		closed = []string{"# check the network between them, and the log of " + alone[0]}
	}
	return Finding{Now, "", fmt.Sprintf("%s can't reach the leader of %s, which %s can", lab.JoinAll(alone), c.label, lab.JoinAll(up)), closed, memberDown}
}
