package incident

import (
	"context"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/readdress"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

func (p *planner) planFreeSpace(ctx context.Context) (*Plan, error) {
	if err := p.refuseUnable("free-space"); err != nil {
		return nil, err
	}
	plan, op, err := p.preview(ctx, "free-space", 15, func() operation.Operation { return &members.FreeSpace{} })
	if plan == nil {
		return nil, err
	}
	plan.Summary = "Compact the history, defragment the members and disarm the alarm"
	plan.Caveat = "Old revisions are gone afterwards, so watchers that are behind must list again."
	return plan, op.(*members.FreeSpace).CheckLiveKeys(ctx, p.e)
}

func (p *planner) planReaddress(ctx context.Context) (*Plan, error) {
	plan, _, err := p.preview(ctx, "readdress", 45, func() operation.Operation { return &readdress.Readdress{} })
	if plan != nil {
		plan.Summary = "Move the cluster to the new addresses: " + address.DescribeMoves(address.FindMoved(ctx, p.e.Cluster))
		plan.Caveat = "If the old addresses are those of a router or NAT, the hosts have not moved: don't confirm."
	}
	return plan, err
}

func (p *planner) planRebuild(ctx context.Context, remedy diagnosis.Remedy) (*Plan, error) {
	one := lab.Selector{Text: remedy.Member}
	plan, _, err := p.preview(ctx, "replace", 20, func() operation.Operation {
		return &members.Replace{Member: one, With: one, CatchUp: catchUp, Force: remedy.Alone}
	})
	if plan != nil {
		plan.Summary = "Set the data of " + remedy.Member + " aside, and let it join again with that of the others"
	}
	return plan, err
}

func (p *planner) planJoin(ctx context.Context) (*Plan, error) {
	var hosts []string
	for _, remedy := range p.remedies(diagnosis.Join) {
		hosts = append(hosts, remedy.Member)
	}
	_, list, err := state.ReadMembership(ctx, p.e)
	if err != nil {
		return nil, err
	}

	plan, _, err := p.preview(ctx, "grow", 20, func() operation.Operation {
		return &members.Grow{To: len(list.Members) + len(hosts), With: hosts, CatchUp: catchUp}
	})
	if plan != nil {
		plan.Summary = "Add " + strings.Join(hosts, ", ") + " to the cluster again, and set the old data aside"
		plan.Caveat = "If the removal was meant, don't confirm."
	}
	return plan, err
}

func (p *planner) planRepair(ctx context.Context) (*Plan, error) {
	plan, _, err := p.preview(ctx, "repair", 25, func() operation.Operation {
		return &members.Repair{CatchUp: catchUp, StayAway: 3 * time.Second}
	})
	if plan != nil {
		plan.Summary = "Rebuild the members whose data differs from that of the majority"
	}
	return plan, err
}
