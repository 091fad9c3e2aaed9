package restore

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// A restore takes writes away from clients: going forward those of the old cluster, going back those of the new
// one. It takes only what its plan or a question has named, and that data stays on the hosts.

// describeLoss names the writes that the plan gives up.
func (r *Restore) describeLoss() string {
	if r.source() == fromSwitch || r.source() == fromSurvivor {
		return "" // the operation that has made the snapshot says what it lacks
	}

	d := r.Decided
	var losses, unread []string
	hasData := false
	for _, p := range d.Nodes {
		hasData = hasData || p.Old.HasData()
		if p.Away {
			unread = append(unread, p.Name)
		}
	}

	isDoubtful := r.source() == fromSalvage && d.Doubts != ""
	if isDoubtful {
		losses = append(losses, "what can't be salvaged ("+d.Doubts+")")
	}
	switch {
	case isDoubtful && r.Instead == nil:
	case r.Instead != nil, hasData && !d.Exact && !d.Down:
		losses = append(losses, fmt.Sprintf("all writes that the snapshot (revision %d) lacks, including those until the members stop",
			d.Revision))
	}
	if len(unread) > 0 {
		losses = append(losses, plan.DescribeUnread(unread))
	}
	if d.V2 {
		losses = append(losses, plan.GivesUpV2)
	}
	return strings.Join(losses, "; ")
}

// verifyStillDown refuses to stop a cluster that has come back since the plan was made.
func (r *Restore) verifyStillDown(ctx context.Context, e *lab.Env) error {
	if !r.Decided.Down {
		return nil
	}
	if _, found := lab.FindLeader(e.Look(ctx)); !found {
		return nil
	}
	if etcd.ServesNow(ctx, e.Cluster) == nil {
		return lab.Failf("the cluster had no quorum when the restore was planned, and it has one now")
	}
	return nil // verifyNoNewWrites has the last word
}

// verifyNoNewWrites verifies that the old data has no write that the plan did not know.
func (r *Restore) verifyNoNewWrites(ctx context.Context, m *lab.Node) error {
	p := r.nodeState(m)
	if p.End == 0 {
		return nil
	}
	if !r.isFirstRun {
		if is, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir); err != nil || is[0] != p.Old {
			return err // it was verified before it was moved
		}
	}
	only, err := datadir.FindLoggedChanges(ctx, m, p.End)
	if err == nil && (only.Any() || only.Unknown != "") {
		err = lab.Failf("%s has received %s since the restore was planned, and the restore would lose them", m.Name, only)
	}
	return err
}

// findNewMembers finds the nodes that have the restored data in place.
func (r *Restore) findNewMembers(ctx context.Context, e *lab.Env) ([]*lab.Node, error) {
	found := r.targets(e)
	err := lab.Each(slices.Clone(found), func(i int, m *lab.Node) error {
		is, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
		if err != nil || is[0] != r.nodeState(m).New {
			found[i] = nil
		}
		return err
	})
	return slices.DeleteFunc(found, func(m *lab.Node) bool { return m == nil }), err
}

// stopNewMembers stops the restored cluster, whoever has started it.
func (r *Restore) stopNewMembers(ctx context.Context, e *lab.Env) error {
	members, err := r.findNewMembers(ctx, e)
	if err != nil {
		return err
	}
	return control.Stop(ctx, e, members)
}

// findNewClusterWrites names the writes that the restored cluster has accepted, or may still accept.
func (r *Restore) findNewClusterWrites(ctx context.Context, e *lab.Env) (string, error) {
	members, err := r.findNewMembers(ctx, e)
	if err != nil {
		return "", err
	}
	runs, has := make([]bool, len(members)), make([]datadir.OnlyCopy, len(members))
	err = lab.Each(members, func(i int, m *lab.Node) error {
		st, err := m.Etcd.State(ctx)
		if err != nil {
			return err
		}
		runs[i] = st.Running
		if has[i], err = datadir.FindLoggedChanges(ctx, m, 0); err != nil && !errors.Is(err, datadir.ErrUnread) {
			has[i].Unknown, err = fmt.Sprintf("the log of %s can't be read: %s", m.Name, err), nil
		}
		return err
	})
	if err != nil {
		return "", err
	}
	var most datadir.OnlyCopy
	for _, only := range has {
		if only.Count > most.Count || !most.Any() && only.Unknown != "" {
			most = only
		}
	}
	found := "none"
	switch {
	case most.Any() && most.Unknown != "":
		found = "at least " + most.String()
	case most.Any():
		found = most.String()
	case most.Unknown != "":
		found = "an unknown number (" + most.Unknown + ")"
	case !slices.Contains(runs, true):
		return "", nil
	}
	return fmt.Sprintf("all writes to the restored cluster until it stops, so far %s. Its data stays on the hosts, in %s-%s", found, control.Undone, r.Decided.Token), nil
}

// findCommonPoint finds up to which revision and log entry the data of a cluster is in the snapshot. Each is 0 if
// it is not known.
func (r *Restore) findCommonPoint(cluster string, past []*Restore) (revision int64, index uint64) {
	d := r.Decided
	for _, p := range d.Nodes {
		if p.Old.IsKnown() && p.Old.Cluster == cluster && slices.Contains(d.IDs, p.Old.Member) {
			return d.Revision, d.Index
		}
	}
	for _, earlier := range past {
		if was := earlier.Decided; was.Cluster == cluster && was.SHA256 == d.SHA256 {
			return d.Revision, 0 // it began with the same snapshot
		}
	}
	return 0, 0
}

// discardOld deletes the replaced data, where it has no write that the snapshot lacks.
func (r *Restore) discardOld(ctx context.Context, e *lab.Env) error {
	past, err := ListRestores(e.Cluster)
	if err != nil {
		return err
	}
	return lab.Each(r.affectedNodes(e), func(_ int, m *lab.Node) error {
		dir := control.DirsOf(m, r.Decided.Token).Before
		only := state.OnlyCopy{Member: m.Name, Kept: true, OnlyCopy: ReadOnlyCopy(ctx, m, dir, nil, r, past)}
		if !only.Any() && only.Unknown == "" {
			return control.RemoveData(ctx, e, m, dir)
		}
		e.Note(m.Name, "the old data is not deleted without confirmation: %s", only)
		return ctx.Err()
	})
}

// reportLoss notes which revisions of the old cluster are lost. It reads the data that is kept.
func (r *Restore) reportLoss(ctx context.Context, e *lab.Env) {
	d := r.Decided
	revisions := make([]int64, len(d.Nodes))
	_ = lab.Each(e.Nodes, func(i int, m *lab.Node) (err error) { // what can't be read stays 0
		if p := d.Nodes[i]; !p.Old.HasData() || p.Away {
			return nil
		}
		revisions[i], err = datadir.StoredRevision(ctx, m, control.DirsOf(m, d.Token).Before)
		return err
	})
	// A member that crashed has its last writes only in its log.
	was := slices.Max(revisions)
	switch {
	case d.Served && was > d.Revision:
		e.Note("", "all writes after revision %d are lost. The old cluster was at revision %d", d.Revision, was)
	case was > d.Revision:
		e.Note("", "all writes after revision %d are lost. The old cluster was at revision %d or later", d.Revision, was)
	case r.source() == fromSurvivor: // verifyNoNewWrites has compared the logs
	case was == 0 || !d.Served:
		e.Note("", "writes after revision %d are lost, if there were any. The old cluster's revision is unknown", d.Revision)
	}
}

// ReadOnlyCopy finds the writes that only a kept directory has. clusters are those that its operation has worked
// on, and by is the restore that has kept it, or nil. What can't be read is Unknown.
func ReadOnlyCopy(ctx context.Context, m *lab.Node, dir string, clusters []string, by *Restore, past []*Restore) (only datadir.OnlyCopy) {
	unknown := func(err error) datadir.OnlyCopy {
		if err != nil {
			only.Unknown = err.Error()
		}
		return only
	}
	if there, err := etcd.Exists(ctx, m, path.Join(dir, control.MemberFolder)); err != nil || !there {
		return unknown(err)
	}
	ids, err := datadir.StoredIdentities(ctx, m, dir)
	if err != nil {
		return unknown(err)
	}
	cluster := ids[0].Cluster
	data := datadir.InDir(m, dir)
	switch {
	case !ids[0].IsKnown():
		err = errors.New("its WAL is missing or damaged")
	case by != nil && cluster == by.Decided.Cluster: // the restore was rolled back
		only, err = datadir.FindLoggedChanges(ctx, data, 0)
	case by != nil && by.source() != fromSwitch:
		revision, index := by.findCommonPoint(cluster, past)
		only, err = datadir.FindChangesSince(ctx, data, revision, index)
		if err == nil && !only.Any() && only.Unknown == "" {
			only, err = findKeptV2Keys(ctx, data)
		}
	case !slices.Contains(clusters, cluster):
		err = errors.New("the data belongs to another cluster, " + cluster)
	}
	return unknown(err)
}

// findKeptV2Keys finds the v2 keys in old data. No restored cluster has them.
func findKeptV2Keys(ctx context.Context, data *lab.Node) (datadir.OnlyCopy, error) {
	log, err := datadir.DataFiles{}.ReadStoppedLog(ctx, data)
	keys := datadir.FindV2Keys(ctx, data, log)
	if !keys.Any() && len(survey.FindV2Servers(ctx, []*lab.Node{data})) == 0 {
		return datadir.OnlyCopy{}, err // newer etcd versions may have no such store
	}
	return keys, err
}
