package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// mostCompared is the size of the largest database whose keys are compared before a restore.
const mostCompared = 256 << 20

// findChanges lists what a restore changes in a cluster that serves: first how many keys or objects
// of each kind, then single ones, then users and roles.
func (r *Restore) findChanges(ctx context.Context, e *lab.Env, then *datadir.Database) ([]string, error) {
	for _, s := range e.Look(ctx) {
		if s.DBSize > mostCompared {
			return r.adviseDiff("the database is too large to list the keys that change"), nil
		}
	}
	now, err := backup.ReadLive(ctx, e)
	if err != nil {
		return nil, err
	}
	access := backup.DiffAccess(now, then)
	lines := slices.Clone(access[:min(len(access), mostListed)])
	if len(then.Keys) > len(now.Keys)+mostBroughtBack {
		return r.adviseDiff(append(summarizeChanges(now.Keys, then.Keys), lines...)...), nil
	}
	changes := backup.DiffKeys(now.Keys, then.Keys)
	lines = append(DescribeChanges(changes), lines...)
	if max(len(changes), len(access)) > mostListed {
		return r.adviseDiff(lines...), nil
	}
	return lines, nil
}

// mostListed is how many single changes a plan shows.
const mostListed = 20

// adviseDiff adds the command that lists all changes, if that can read the snapshot.
func (r *Restore) adviseDiff(lines ...string) []string {
	if r.Copy || r.source() != fromStore && r.source() != fromFile {
		return lines
	}
	return append(lines, r.referToDiff().String())
}

func (r *Restore) referToDiff() lab.Message {
	diff := lab.Etcdrill("snapshot", "diff", backup.Live, r.File)
	if r.Store != "" {
		diff = diff.With("--store", r.Store)
	}
	if r.Identity != "" {
		diff = diff.With("--identity", r.Identity)
	}
	return lab.Messagef("`%s` lists all changes", diff)
}

// mostBroughtBack limits the memory for the list of changes, if the cluster has far fewer keys than the snapshot.
const mostBroughtBack = 100_000

// summarizeChanges only counts the keys that come back. What is deleted or set back is listed as ever.
func summarizeChanges(now, then etcd.Keys) []string {
	shared := etcd.Keys{}
	missing := 0
	for key, value := range then {
		if _, exists := now[key]; exists {
			shared[key] = value
		} else if !strings.HasPrefix(key, lab.OwnPrefix) {
			missing++
		}
	}
	lines := DescribeChanges(backup.DiffKeys(now, shared))
	return slices.Insert(lines, 0, "brings back "+lab.Counted(missing, "key"))
}

// DescribeChanges has the lines of a plan for the differences from the present keys to those of a snapshot.
func DescribeChanges(changes []backup.Change) []string {
	var out []string
	for _, group := range []struct{ what, verb string }{{"gone", "deletes"}, {"changed", "sets back"}, {"added", "brings back"}} {
		of := slices.DeleteFunc(slices.Clone(changes), func(c backup.Change) bool { return c.What != group.what })
		if len(of) > 0 {
			out = append(out, group.verb+" "+countKinds(of))
		}
	}
	single := slices.DeleteFunc(slices.Clone(changes), func(c backup.Change) bool {
		// Kubernetes writes these all the time.
		return slices.ContainsFunc([]string{"leases/", "events/", "masterleases/"}, func(kind string) bool {
			return strings.HasPrefix(c.Key, "/registry/"+kind)
		})
	})
	for _, c := range single[:min(len(single), mostListed)] {
		out = append(out, c.String())
	}
	if more := len(single) - mostListed; more > 0 {
		out = append(out, fmt.Sprintf("and %d more", more))
	}
	return out
}

// countKinds counts objects of Kubernetes by kind, and other keys by prefix: "12 leases, 3 pods, 1
// key below shop/".
func countKinds(changes []backup.Change) string {
	type count struct {
		kind string
		n    int64
	}
	kinds, others := map[string]int64{}, etcd.Keys{}
	for _, c := range changes {
		if kind, _, _ := strings.Cut(c.Object, "/"); kind != "" {
			kinds[kind]++
		} else {
			others[c.Key] = etcd.Value{}
		}
	}
	var all []count
	for kind, n := range kinds {
		name, _, _ := strings.Cut(kind, ".") // the rest is its group
		all = append(all, count{nameObjects(lab.ShowKey(name), n), n})
	}
	for prefix, n := range others.Prefixes() {
		text := lab.Counted(int(n), "key")
		if prefix != "" {
			text += " below " + lab.ShowKey(prefix)
		}
		all = append(all, count{text, n})
	}
	slices.SortFunc(all, func(a, b count) int { return cmp.Or(cmp.Compare(b.n, a.n), strings.Compare(a.kind, b.kind)) })
	var out []string
	for _, c := range all {
		out = append(out, c.kind)
	}
	return lab.JoinFirst(out, 10)
}

// nameObjects is the number of objects of a kind, which Kubernetes names in the plural.
func nameObjects(kind string, n int64) string {
	if one, is := strings.CutSuffix(kind, "sses"); n == 1 && is {
		kind = one + "ss"
	} else if one, is := strings.CutSuffix(kind, "ies"); n == 1 && is {
		kind = one + "y"
	} else if n == 1 {
		kind = strings.TrimSuffix(kind, "s")
	}
	return fmt.Sprintf("%d %s", n, kind)
}
