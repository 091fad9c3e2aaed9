package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Replica is a container that should run a member.
type Replica struct {
	lab.Status        // Error also says what is wrong with one that answers
	State      string `json:"state"`
	// URL names it for Dial, and is looked up nowhere. Both are empty if it can't be asked, and then State says why.
	URL  string                                  `json:"endpoint"`
	Dial func(context.Context) (net.Conn, error) `json:"-"`
	// MemoryLimit is in bytes, or 0 if it has none.
	MemoryLimit int64         `json:"-"`
	Record      survey.Record `json:"-"`
	// Settings are those of its container, as far as they are known.
	Settings map[string]string `json:"-"`

	node   *lab.Node
	client *lab.Cluster // with a token of its own, because the others may be in another cluster
}

// Replicas is a cluster of which it is known who is wanted. No advertised URL is used.
type Replicas struct {
	// All also has the members that are listed and have no container.
	All   []*Replica
	Split survey.Split

	template *lab.Cluster
}

// AskReplicas completes the replicas. bare has the login and the history of the cluster.
func AskReplicas(ctx context.Context, bare *lab.Cluster, config *tls.Config, all []*Replica) *Replicas {
	c := &Replicas{All: all, template: new(*bare)}
	c.template.TLS = config
	c.template.Spec.Slower = slowerWay
	_ = lab.Each(all, func(_ int, r *Replica) error {
		if r.Dial != nil {
			c.ask(ctx, r)
		}
		return nil
	})
	if c.Split = c.findSplit(ctx); len(c.Split.Sides) == 0 {
		c.compareWithList()
	}
	return c
}

func (c *Replicas) newCluster(replicas ...*Replica) *lab.Cluster {
	cluster := new(*c.template)
	cluster.Nodes = nil
	direct := *cluster.Spec.Adopt.Direct
	direct.Token = new(atomic.Pointer[string])
	for _, r := range replicas {
		direct.Endpoints = append(direct.Endpoints, r.URL)
		cluster.Nodes = append(cluster.Nodes, r.node)
	}
	cluster.Spec.Adopt = new(*cluster.Spec.Adopt)
	cluster.Spec.Adopt.Direct = &direct
	return cluster
}

// tunnel is a host from which every connection leads to one client port.
type tunnel struct {
	lab.Host
	dial func(context.Context) (net.Conn, error)
}

func (t tunnel) Dial(ctx context.Context, _ string) (net.Conn, error) { return t.dial(ctx) }

func (c *Replicas) ask(ctx context.Context, r *Replica) {
	r.node = newNode(c.template, r.Name, r.URL)
	r.node.Host = tunnel{r.node.Host, r.Dial}
	r.node.Etcd.MemoryLimit = r.MemoryLimit
	r.client = c.newCluster(r)
	told, list := survey.AskClientPort(ctx, r.client, r.node, askLimit)
	r.Record = *told
	r.Record.Members = list.Members
	switch answer := told.Answer; {
	case answer.Refusal == etcd.ClosedPort:
		r.State = "down"
		r.Error = "its container runs, but nothing listens at localhost:" + address.ParseURL(r.URL).Port() + " in it"
	case !answer.Status.Up:
		r.State = "unknown"
		r.Error = "its container runs, but etcd can't be queried: " + answer.Why
	default:
		r.State = "up"
		r.Status = answer.Status
	}
	if at := slices.IndexFunc(r.Record.Members, r.is); at >= 0 {
		r.node.Etcd.PeerURL = cmp.Or(r.Record.Members[at].PeerURLs...)
	}
}

// is goes by names if the replica hasn't told its ID.
func (r *Replica) is(m etcd.Listed) bool {
	if r.Up {
		return m.HexID() == r.ID
	}
	isOwn := func(url string) bool { return strings.HasPrefix(address.Host(url)+".", r.Name+".") }
	return m.Name == r.Name || slices.ContainsFunc(m.PeerURLs, isOwn)
}

func (c *Replicas) listUp() []*Replica {
	return slices.DeleteFunc(slices.Clone(c.All), func(r *Replica) bool { return !r.Up })
}

func compareApplied(a, b *Replica) int { return cmp.Compare(a.Applied, b.Applied) }

// compareWithList finds members without a replica, and replicas without a member.
func (c *Replicas) compareWithList() {
	listing := slices.DeleteFunc(c.listUp(), func(r *Replica) bool { return len(r.Record.Members) == 0 })
	if len(listing) == 0 {
		return
	}
	newest := slices.MaxFunc(listing, compareApplied)
	var others []*Replica
	for _, m := range newest.Record.Members {
		if !slices.ContainsFunc(c.All, func(r *Replica) bool { return r.is(m) }) {
			status := lab.Status{Name: cmp.Or(m.Name, m.HexID()), ID: m.HexID(), Error: "it is a member, but no replica answers as that one"}
			others = append(others, &Replica{Status: status, State: "unknown"})
		}
	}
	for _, r := range c.All {
		mayBeOther := !r.Up && len(others) > 0
		if !mayBeOther && !slices.ContainsFunc(newest.Record.Members, r.is) {
			r.State = "removed"
			r.Absent = true
			r.Error = strings.TrimSuffix("it is not in the member list of "+newest.Name+", and "+r.Error, ", and ")
		}
	}
	c.All = append(c.All, others...)
}

// ListProblems is empty only if each replica answers, is a member and knows a leader.
func (c *Replicas) ListProblems() (problems []string) {
	for _, r := range c.All {
		switch {
		case r.Error != "":
			problems = append(problems, r.Name+": "+r.Error)
		case r.Leader == "":
			problems = append(problems, r.Name+" knows no leader, so it accepts no writes")
		case r.Record.Gap != "":
			problems = append(problems, r.Name+": "+r.Record.Gap)
		}
		if len(r.Alarms) > 0 {
			problems = append(problems, r.Name+" has alarms: "+strings.Join(r.Alarms, ", "))
		}
	}
	if len(c.Split.Sides) > 0 {
		problems = append(problems, c.Split.String())
	}
	return problems
}

// Find returns nil if no replica has that name.
func (c *Replicas) Find(name string) *Replica {
	for _, r := range c.All {
		if r.Name == name {
			return r
		}
	}
	return nil
}

// FindSurvivor names the voter that answers and has applied most. It is empty if there is none, or if the replicas disagree.
func (c *Replicas) FindSurvivor() string {
	voters := slices.DeleteFunc(c.listUp(), func(r *Replica) bool { return r.Absent || r.Role == "learner" })
	if len(voters) == 0 || len(c.Split.Sides) > 0 {
		return ""
	}
	return slices.MaxFunc(voters, compareApplied).Name
}

// ErrSilent says that the data is out of reach for a client.
var ErrSilent = errors.New("can't read the data through a port-forward")

// Open returns a read-only cluster of the replicas that answer and agree with a member. That may be empty if all agree.
func (c *Replicas) Open(ctx context.Context, member string) (*lab.Cluster, error) {
	up := slices.DeleteFunc(c.listUp(), func(r *Replica) bool { return c.Split.Divides(member, r.Name) })
	named := c.Find(member)
	switch {
	case named != nil && !named.Up:
		return nil, fmt.Errorf("%w: %s doesn't answer", ErrSilent, member)
	case len(up) == 0:
		return nil, fmt.Errorf("%w: no member answers", ErrSilent)
	case named == nil && len(c.Split.Sides) > 0:
		var commands []lab.Message
		for _, side := range c.Split.Sides {
			commands = append(commands, lab.Messagef("`%s`", lab.Etcdrill("snapshot", "save", "--survivor", "--member", side.Newest)))
		}
		return nil, lab.Failf("the members have different data, so choose one, or save each side:\n  %s", lab.JoinMessage(commands, "\n  "))
	}

	cluster := &Cluster{Cluster: c.newCluster(up...)}
	err := cluster.CheckAccess(ctx)
	canLogIn := slices.ContainsFunc(up, func(r *Replica) bool { return r.Leader != "" })
	if err != nil && !canLogIn {
		return nil, fmt.Errorf("%w without a quorum, which a login needs: %w", ErrSilent, err)
	}
	return cluster.Cluster, err
}
