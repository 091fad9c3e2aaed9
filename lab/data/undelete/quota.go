package undelete

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// How etcd stores a revision of a key in bbolt.
const (
	pageSize       = 4096
	pageFill       = pageSize * 9 / 10
	recordOverhead = 64 // bbolt's element header, the revision, and the numbers beside key and value
)

// checkQuota refuses a plan that would raise the NOSPACE alarm, which stops all writes. Each write adds a revision, and
// the old revisions keep their space until they are compacted.
func (p *Plan) checkQuota(ctx context.Context, e *lab.Env) error {
	if len(p.Keys) == 0 {
		return nil
	}
	now := survey.Glance(e.Cluster, e.Look(ctx))
	members := now.Records.Where(func(r *survey.Record) bool { return r.Answer.Status.Up && !r.Answer.Status.Absent })
	if err := now.Read(ctx, survey.Room, members...); err != nil {
		return fmt.Errorf("nothing was changed, because etcdrill can't tell whether the keys fit into the quota: %w", err)
	}

	growth := p.estimateGrowth()
	for _, m := range members {
		node, err := e.Node(m.Answer.Status.Name)
		if err != nil {
			return err
		}
		if err := p.checkSpace(m.Answer.Status, node.Etcd.ClientURL, m.Space, growth); err != nil {
			return err
		}
	}
	return nil
}

func (p *Plan) checkSpace(member lab.Status, endpoint string, s survey.Space, growth int64) error {
	// etcd reuses free pages, but refuses a request unless the file and that request fit.
	needed := max(s.Size, s.Used+growth) + min(growth, etcd.TxnBytes)
	isUnlimited := s.Quota < 0
	switch {
	case s.NoQuota != "" && needed > etcd.DefaultQuota:
		return fmt.Errorf("nothing was changed, because the database would grow to %s, and its quota is unknown: %s",
			lab.Bytes(needed).Rounded(), s.NoQuota)
	case s.NoQuota != "", isUnlimited, needed < s.Quota:
		return nil
	}

	cause := fmt.Sprintf("nothing was changed, because the keys don't fit: they need about %s, and %s",
		lab.Bytes(growth).Rounded(), s.Describe(member.Name))
	// Without an endpoint, etcdctl might compact another cluster. Its own time limit is too short for a full database.
	etcdctl := lab.Quote([]string{"etcdctl", "--endpoints", endpoint, "--command-timeout", "10m"})
	makeRoom := fmt.Sprintf("make room with `%[1]s compact --physical %[2]d` and `%[1]s defrag --cluster`, and run %[3]s again. "+
		"Give etcdctl your certificates and login", etcdctl, member.Revision, p.name)
	if p.name == restorePrefixName { // It needs no history, and a new snapshot would become `latest`, with the accident in it.
		return lab.Failf("%s. Raise quota-backend-bytes, or %s", cause, makeRoom)
	}
	return lab.Failf("%s. Raise quota-backend-bytes, or keep the history with `%s`, %s", cause, lab.Etcdrill("snapshot", "save"), makeRoom)
}

// estimateGrowth fills pages as bbolt does. A page has at least two records, and grows if they need that.
func (p *Plan) estimateGrowth() int64 {
	var pages, filled, records int64
	for _, k := range p.Keys {
		size := int64(len(k.Key.Key) + recordOverhead)
		if k.Change != Delete {
			size += int64(k.value.size)
		}
		if records >= 2 && filled+size > pageFill {
			pages += countPages(filled)
			filled, records = 0, 0
		}
		filled += size
		records++
	}
	leaves := (pages + countPages(filled)) * pageSize
	return leaves + leaves/20 // for branch pages, and for pages that are copied on write
}

func countPages(bytes int64) int64 { return (bytes + pageSize - 1) / pageSize }
