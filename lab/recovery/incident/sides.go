package incident

import (
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// ServingHost is a host of a side that takes writes.
type ServingHost struct {
	Host string     `json:"host"`
	Stop lab.Advice `json:"stop"` // stops its etcd
}

// explainSide adds to a plan what only the choice of its side has found out about the others.
func (p *planner) explainSide(offered *Plan, side plan.Side) {
	for _, host := range side.Serving {
		offered.Serving = append(offered.Serving, ServingHost{Host: host, Stop: p.adviseStop(host)})
	}
	if len(side.LeftOut) == 0 {
		return
	}
	remark := fmt.Sprintf("etcdrill rebuilt the cluster without %s on %s", lab.JoinAll(side.Others),
		side.LeftOut[0].Rebuild.At.Local().Format(time.DateOnly))
	if side.Outlived {
		remark += ", from data that had every write that is there"
	}
	offered.remarks = append(offered.remarks, remark+".")
}

func (p *planner) adviseStop(host string) lab.Advice {
	m, err := p.e.Node(host)
	if err != nil || !p.e.Spec.IsDirect() {
		return p.e.Etcdrill("do", "stop", host)
	}
	servers := found.ListServers(p.seen)
	at := slices.IndexFunc(servers, func(s *found.Server) bool { return s.Name == host && s.DataDir == m.Etcd.DataDir })
	if at < 0 {
		return new(found.Server).AdviseStop()
	}
	return servers[at].AdviseStop()
}
