package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
)

// verifyNewCluster verifies that the planned cluster serves, that its members have the
// same data and all keys of the snapshot, that old revisions are refused as compacted,
// and that each member accepts writes.
func (r *Restore) verifyNewCluster(ctx context.Context, e *lab.Env, targets []*lab.Node) error {
	if err := control.WaitReady(ctx, e, targets); err != nil {
		return err
	}
	if r.Decided.Bump > 0 {
		noteFirstWrite(ctx, e, targets[0])
	}
	// A busy cluster may leave a question without an answer.
	var finding error
	err := lab.Until(ctx, "the new cluster to answer", func(ctx context.Context) error {
		err := r.compareNewCluster(ctx, e, targets)
		if lab.VerdictOf(err) == lab.Fail {
			finding, err = err, nil
		}
		return err
	})
	return cmp.Or(finding, err)
}

// noteFirstWrite tells people at once, because the comparison of large data takes a while. That one judges the writes.
func noteFirstWrite(ctx context.Context, e *lab.Env, m *lab.Node) {
	if !e.Spec.Target().HasOutsiders {
		return // Nobody waits but the clients of a drill, and they measure it.
	}
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(control.AgreeWithin))
	defer cancel()
	if etcd.TryWrites(ctx, e.Cluster, m) == nil {
		e.Note("", "writes are back at %s", time.Now().Format("15:04:05 MST"))
	}
}

// compareNewCluster is verifyNewCluster for members that are ready.
func (r *Restore) compareNewCluster(ctx context.Context, e *lab.Env, targets []*lab.Node) error {
	d := r.Decided
	for _, m := range targets {
		l, err := etcd.Members(ctx, e.Cluster, false, m)
		if err != nil {
			return err
		}
		if got := etcd.HexID(l.Cluster); got != d.Cluster {
			return &lab.Failure{What: "cluster id of " + m.Name, Want: d.Cluster, Got: got}
		}
		if l.Voters() != len(targets) || l.Learners() != 0 {
			return &lab.Failure{What: "members known to " + m.Name, Want: fmt.Sprintf("%d voters", len(targets)), Got: fmt.Sprintf("%d voters, %d learners", l.Voters(), l.Learners())}
		}
	}
	hashes, err := etcd.Hashes(ctx, e.Cluster, targets...)
	if err != nil {
		return err
	}
	if err := etcd.VerifyEqual(hashes); err != nil {
		return err
	}
	cli, err := etcd.Client(e.Cluster, targets...)
	if err != nil {
		return err
	}
	defer cli.Close()
	from := d.Revision + d.Bump
	got, err := cli.Get(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly(), clientv3.WithRev(from))
	switch {
	case errors.Is(err, rpctypes.ErrCompacted):
		// The operation was resumed late.
		e.Note("", "the keys at revision %d can't be counted, because it has already been compacted", from)
	case err != nil:
		return fmt.Errorf("keys at revision %d: %w", from, err)
	case got.Count != d.Keys:
		return &lab.Failure{What: fmt.Sprintf("keys at revision %d", from), Want: fmt.Sprintf("%d, as in the snapshot", d.Keys), Got: fmt.Sprint(got.Count)}
	}
	if d.Bump == 0 {
		return r.verifyUnchanged(ctx, e, targets)
	}
	_, err = cli.Get(ctx, "\x00", clientv3.WithRev(d.Revision))
	if err := judgeCompacted(fmt.Sprintf("a read at the old revision %d", d.Revision), err); err != nil {
		return err
	}
	w, err := etcd.OpenWatch(ctx, e.Cluster, etcd.WatchSpec{Key: "\x00", From: d.Highest + 1}, targets...)
	if err != nil {
		return err
	}
	defer w.Close()
	if err := lab.Until(ctx, "an old watch to end", func(context.Context) error {
		if w.Ended() == nil {
			return &lab.Failure{What: fmt.Sprintf("a watch from the old revision %d", d.Highest+1), Want: "ended as compacted", Got: "still open"}
		}
		return nil
	}); err != nil {
		return err
	}
	if err := judgeCompacted(fmt.Sprintf("a watch from the old revision %d", d.Highest+1), w.Ended()); err != nil {
		return err
	}
	if err := etcd.TryWrites(ctx, e.Cluster, targets...); err != nil {
		return err
	}
	kept := d.Revision
	if d.OtherHistory {
		kept = 0
	}
	e.Journal.Add(lab.Event{Kind: lab.EventReturn, Return: &lab.Return{Revision: kept, From: from}})
	e.Note("", "cluster %s is serving. It has %s, as of revision %d, and continues at revision %d", d.Cluster, lab.Counted(int(d.Keys), "key"), d.Revision, from)
	return nil
}

// judgeCompacted judges the answer to a request that etcd must refuse as compacted. No answer is no finding.
func judgeCompacted(what string, answer error) error {
	switch {
	case errors.Is(answer, rpctypes.ErrCompacted):
		return nil
	case answer == nil, errors.Is(answer, rpctypes.ErrFutureRev):
		return &lab.Failure{What: what, Want: "refused as compacted", Got: fmt.Sprint(cmp.Or[any](answer, "accepted"))}
	}
	return fmt.Errorf("%s: %w", what, answer)
}

// verifyUnchanged verifies that the new members have the same data as the old ones
// had. It is for a switch, where no write may be lost and the revisions continue.
func (r *Restore) verifyUnchanged(ctx context.Context, e *lab.Env, targets []*lab.Node) error {
	d := r.Decided
	for _, m := range targets { // Clients may be writing again, and a member applies nothing while it hashes.
		h, err := etcd.HashAt(ctx, e.Cluster, m, d.Revision)
		switch {
		case err == nil && h.Compact != d.Compacted:
			err = fmt.Errorf("%w: it is compacted at revision %d, the old members at %d", etcd.ErrNotComparable, h.Compact, d.Compacted)
		case err == nil && h.Hash != d.Hash:
			return &lab.Failure{What: fmt.Sprintf("data of %s at revision %d", m.Name, d.Revision), Want: fmt.Sprintf("%08x, as on the old members", d.Hash), Got: fmt.Sprintf("%08x", h.Hash)}
		}
		if errors.Is(err, etcd.ErrNotComparable) && e.Look(ctx)[slices.Index(e.Names(), m.Name)].Revision > d.Revision {
			// The operation was resumed late, and the cluster is in use.
			e.Note(m.Name, "the data at revision %d can no longer be compared: %s", d.Revision, err)
			continue
		}
		if err != nil {
			return err
		}
		e.Note(m.Name, "has the same data as the old members at revision %d (hash %08x)", d.Revision, h.Hash)
	}
	return nil
}
