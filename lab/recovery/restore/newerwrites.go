package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// findNewerWrites describes what the members that still have their data may have beyond a snapshot,
// a line for each. It is for a cluster without quorum. Data that can't be compared is in the list.
func (r *Restore) findNewerWrites(ctx context.Context, e *lab.Env, content *datadir.Database) ([]string, error) {
	past, err := ListRestores(e.Cluster)
	if err != nil {
		return nil, err
	}
	lines := make([]string, len(e.Nodes))
	lab.Each(e.Nodes, func(i int, m *lab.Node) error {
		p := r.Decided.Nodes[i]
		if !p.Old.HasData() {
			if !p.Dir {
				return nil
			}
			if files, err := datadir.ReadDataFiles(ctx, m); err != nil {
				lines[i] = fmt.Sprintf("%s may still have a database: %s", m.Name, err)
			} else if files.Revision > content.Revision {
				lines[i] = fmt.Sprintf("%s has no WAL, but its database is at revision %d, and the snapshot at %d", m.Name, files.Revision, content.Revision)
			}
			return nil
		}
		from, err := findCommonEntry(p, content, past)
		if err == nil {
			lines[i], err = describeNewerWrites(ctx, e, m, p, from, content.Revision)
		}
		if err != nil {
			lines[i] = fmt.Sprintf("%s still has its data, and etcdrill can't tell what the snapshot lacks: %s", m.Name, err)
		}
		return nil
	})
	return slices.DeleteFunc(lines, func(l string) bool { return l == "" }), ctx.Err()
}

// findCommonEntry finds the last entry in the log of a member that the snapshot has too.
func findCommonEntry(p state.Node, content *datadir.Database, past []*Restore) (uint64, error) {
	member, cluster := p.Old.Member, p.Old.Cluster
	if !p.Old.IsKnown() {
		return 0, fmt.Errorf("its identity is %s", p.Old)
	}
	if slices.ContainsFunc(content.Members, func(m etcd.Listed) bool { return m.HexID() == member }) {
		return content.Index, nil
	}
	for _, before := range past {
		// Its log begins with the restore.
		if d := before.Decided; d.Cluster == cluster && d.Revision <= content.Revision {
			return 0, nil
		}
	}
	return 0, fmt.Errorf("they belong to different clusters")
}

// describeNewerWrites describes the writes behind an entry of a member's log; empty if there are none.
func describeNewerWrites(ctx context.Context, e *lab.Env, m *lab.Node, p state.Node, from uint64, revision int64) (string, error) {
	log, err := datadir.ReadStoredLog(ctx, m)
	if err != nil || log.End.Index <= from {
		return "", err
	}
	entries, err := datadir.ReadEntries(ctx, m, from+1)
	if err != nil {
		return "", err
	}
	whole := len(entries) > 0 && entries[0].Index == from+1
	writes := slices.DeleteFunc(entries, func(entry datadir.Entry) bool { return !entry.IsChange() })
	if len(writes) > 0 {
		least := ""
		if !whole { // etcd deletes old files of its log
			least = "at least "
		}
		return fmt.Sprintf("%s has %s%s that the snapshot lacks: %s", m.Name, least, lab.Counted(len(writes), "write"),
			datadir.DescribeEntries(writes)), nil
	}
	if whole {
		return "", nil
	}
	now := int64(0)
	if p.Ran { // etcd locks its database
		now = e.Look(ctx)[state.IndexOfNode(e, m.Name)].Revision
	} else if now, err = datadir.StoredRevision(ctx, m, m.Etcd.DataDir); err != nil {
		return "", err
	}
	if now > revision {
		return fmt.Sprintf("%s is at revision %d, the snapshot at %d", m.Name, now, revision), nil
	}
	return "", fmt.Errorf("its log begins after the snapshot")
}
