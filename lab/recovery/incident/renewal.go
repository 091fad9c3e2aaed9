package incident

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/renew"
)

// renewWithin is how soon other certificates may expire to be renewed with those that have.
const renewWithin = 30 * 24 * time.Hour

// planRenewal comes before all others, because no member can be asked or started with expired certificates. It
// returns nothing if none has expired, and none is refused by a peer.
func (p *planner) planRenewal(ctx context.Context, bare *lab.Cluster) (*Plan, error) {
	op := &renew.Certificates{}
	expired := false
	for _, h := range p.seen {
		for _, c := range h.Certificates {
			file := renew.File{Node: h.Name, Path: c.File}
			left := time.Until(c.Until) - h.Ahead
			switch {
			case c.Problem != "", c.Fix != nil:
			case c.Renew == "":
				op.CAs = append(op.CAs, file)
			case left < 0 && isRenewedByManager(c):
				return nil, lab.Failf("%s manages these certificates, so renew them with its commands", c.Manager.Name)
			case left < renewWithin:
				op.Files = append(op.Files, file)
				expired = expired || left < 0
			}
		}
	}

	if !expired {
		return p.planResigning(ctx, bare, op.CAs), nil
	}
	for _, h := range p.seen {
		isRenewed := func(f renew.File) bool { return f.Node == h.Name && strings.HasPrefix(path.Base(f.Path), "apiserver") }
		runsAPIServer := h.API != nil && h.API.Manifest != "" && !slices.Contains(h.StoppedUnits, "kubelet.service")
		if runsAPIServer && slices.ContainsFunc(op.Files, isRenewed) {
			op.Servers = append(op.Servers, h.Name)
		}
	}

	return p.previewRenewal(ctx, bare, op)
}

func (p *planner) previewRenewal(ctx context.Context, bare *lab.Cluster, op *renew.Certificates) (*Plan, error) {
	change := &operation.Change{Name: renew.Name, Access: gate.Files, New: func() operation.Operation {
		return &renew.Certificates{Files: op.Files, CAs: op.CAs, Servers: op.Servers, Corrections: op.Corrections}
	}}
	offer, err := gate.Preview(ctx, p.lookEnv(bare), change)
	if err != nil {
		return nil, err
	}

	plan := newPlan(offer)
	plan.Summary = fmt.Sprintf("Renew %s with the cluster's CA, and keep the old files", lab.Counted(len(op.Files), "certificate"))
	plan.Seconds = 10
	plan.Steps = change.ListSteps()
	if slices.ContainsFunc(op.Files, func(f renew.File) bool { return path.Base(f.Path) == "admin.conf" }) {
		plan.Caveat = "Afterwards, copy admin.conf to ~/.kube/config again."
	}

	plan.describeKept = func() string {
		example := renew.Renewal{File: renew.File{Path: "FILE"}}
		return "beside each renewed certificate, as " + change.Decided().(*renew.Certificates).Kept(example)
	}
	return plan, nil
}

func isRenewedByManager(c found.Certificate) bool {
	return c.Manager != nil && c.Manager.Adopt == found.AdoptNothing
}
