package restore

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
)

// CheckNeeds refuses a restore for which the hosts lack anything. storage is the storage version of the data. If the snapshot is yet
// to be saved, savedOn names the host that needs room for it too.
func (r *Restore) CheckNeeds(ctx context.Context, e *lab.Env, reader *survey.Reader, storage, savedOn string) error {
	var targets survey.Records
	for _, m := range r.targets(e) {
		targets = append(targets, reader.Records.Find(m.Name))
	}

	size := r.Decided.Size
	demands := decide.Demands{}
	for _, target := range targets {
		// The restored directory has the first WAL file, wherever the WAL belongs.
		demand := survey.Demand{Data: size + survey.WALSegment, WAL: survey.WALSegment, Uploads: size, Storage: storage}
		demand.IsAlone = len(targets) == 1
		demand.BringsFiles = r.onEmpty || len(r.Files[target.Name]) > 0
		demand.Peers = targets.Where(func(peer *survey.Record) bool { return len(r.Files[peer.Name]) == 0 })
		demands[target] = demand
	}
	if source := reader.Records.Find(savedOn); source != nil {
		demand, isTarget := demands[source]
		demand.Uploads += size
		if !isTarget {
			demand.Role = survey.OnlyHelps
		}
		demands[source] = demand
	}

	lacks, err := decide.ListLacks(ctx, reader, demands)
	if err != nil {
		return err
	}
	for _, lack := range lacks.Possible() {
		r.remark(e, "%s", lack.What)
	}
	return lacks.Refuse(e.Spec.Target())
}
