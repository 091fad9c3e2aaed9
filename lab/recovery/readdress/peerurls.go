package readdress

import (
	"context"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// PeerURLsPart is the name of PeerURLs in journals.
const PeerURLsPart = "update-peer-urls"

// PeerURLs lists voting members at other peer URLs. It needs a quorum, and restarts nothing.
type PeerURLs struct {
	Through string // a node whose member serves
	Changes []PeerChange
	// Members are the IDs of the members of Changes, in their order.
	Members []uint64 `yaml:"-"`
}

// Decide finds the members by their old URLs.
func (p *PeerURLs) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) error {
	list, err := p.readList(ctx, e)
	if err != nil {
		return err
	}
	p.Members = nil
	for _, change := range p.Changes {
		at := slices.IndexFunc(list.Members, func(m etcd.Listed) bool { return slices.Equal(m.PeerURLs, []string{change.Old}) })
		if at < 0 || list.Members[at].Learner { // in many releases, an update promotes a learner
			return lab.Failf("no voting member has %s as its only peer URL", change.Old)
		}
		p.Members = append(p.Members, list.Members[at].ID)
	}
	return reader.Read(ctx, survey.Quorum) // Its acts need one.
}

// Steps has one step for each member.
func (p *PeerURLs) Steps(*lab.Env) (steps []operation.Step, err error) {
	for i, id := range p.Members {
		change := p.Changes[i]
		steps = append(steps, operation.Step{
			Name:   fmt.Sprintf("list %s at %s instead of %s", change.Node, change.New, change.Old),
			Acts:   []lab.Act{{Verb: lab.VerbSetPeerURL, Members: []string{change.Node}, ID: etcd.HexID(id), Args: []string{change.New}}},
			Do:     func(ctx context.Context, e *lab.Env) error { return p.update(ctx, e, id, change.New) },
			Verify: func(ctx context.Context, e *lab.Env) error { return p.verify(ctx, e, id, change.New) },
			Undo:   func(ctx context.Context, e *lab.Env) error { return p.update(ctx, e, id, change.Old) },
		})
	}
	return steps, nil
}

// update repeats the request until its effect is there, because a repeated one changes nothing.
func (p *PeerURLs) update(ctx context.Context, e *lab.Env, id uint64, url string) error {
	through, err := e.Node(p.Through)
	if err != nil {
		return err
	}
	return lab.Until(ctx, "the member list to have "+url, func(ctx context.Context) error {
		if _, err := etcd.Tool(ctx, e, through, "etcdctl", "member", "update", etcd.HexID(id), "--peer-urls="+url); err != nil {
			return err
		}
		return p.verify(ctx, e, id, url)
	})
}

func (p *PeerURLs) verify(ctx context.Context, e *lab.Env, id uint64, url string) error {
	list, err := p.readList(ctx, e)
	if err != nil {
		return err
	}
	if listed, _ := list.ByID(id); !slices.Equal(listed.PeerURLs, []string{url}) {
		return lab.Failf("member %s is not listed at %s", etcd.HexID(id), url)
	}
	return nil
}

func (p *PeerURLs) readList(ctx context.Context, e *lab.Env) (etcd.Membership, error) {
	through, err := e.Node(p.Through)
	if err != nil {
		return etcd.Membership{}, err
	}
	return etcd.Members(ctx, e.Cluster, false, through)
}
