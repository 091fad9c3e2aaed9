package operation

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Nobody can list all ways in which a stop deletes a member's files: a RuntimeDirectory, an ExecStopPost, a wrapper script. So each
// stop in an operation on an existing cluster passes a dataGuard, which makes it look to the steps as if no stop ever did:
//
//  1. Unless a quorum goes on serving without the member, its files are copied to this machine and verified.
//  2. The files are pinned on the host, see datadir.Pin, and the stop is written down.
//  3. If the files are gone after the stop, they are put back: the pinned ones, or else the copy.
//
// If etcdrill is killed in between, a resume or a rollback finds what was written down, and does the third part first.

// Replacing is an operation that continues with other data than that of some members. Their stops need no copy.
type Replacing interface {
	// ContinuesWith tells whether the result of the operation is made of the data that a member has when it is stopped.
	ContinuesWith(m *lab.Node) bool
}

func continuesWith(op Operation, m *lab.Node) bool {
	replacing, isReplacing := op.(Replacing)
	return !isReplacing || replacing.ContinuesWith(m)
}

// dataGuard guards the stops of one operation.
type dataGuard struct {
	e   *lab.Env
	op  Operation
	dir string // for its copies, see CopiesDir
	// uncopied are the members that may be stopped without a copy, because the confirmed plan says so.
	uncopied []string
	step     string // the name of the one that is being done or undone

	mu       sync.Mutex // Members that stop at the same time must not count on each other.
	stopping []string

	allowance atomic.Int64 // the time that copies have taken or may still take, which no step has planned for
}

// copyLimit is how long a copy may take in either direction, before lab.Cluster.Timeout adds time for the size of the data.
const copyLimit = 10 * time.Minute

// beginCopy gives a copy its own time limit, and keeps it from using up that of the step. The caller calls end.
func (g *dataGuard) beginCopy(ctx context.Context, m *lab.Node, what string) (_ context.Context, end func()) {
	began := time.Now()
	limit := g.e.Timeout(copyLimit)
	g.allowance.Add(int64(limit))
	ctx, cancel := context.WithTimeout(ctx, limit)
	ctx, stop := g.e.ShowProgress(ctx, m.Name, what)
	return ctx, func() {
		stop()
		cancel()
		g.allowance.Add(int64(time.Since(began) - limit))
	}
}

// withTimeout is lab.Cluster.WithTimeout for work in which the guard may copy data.
func (g *dataGuard) withTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	before := g.allowance.Load()
	return g.e.WithAllowance(ctx, limit, func() time.Duration { return time.Duration(g.allowance.Load() - before) })
}

// CopiesDir has the copies that an operation has made on this machine.
func CopiesDir(c *lab.Cluster, id string) string { return filepath.Join(c.HistoryDir(), "copies", id) }

// isGuarded is false for labs, whose members are run by etcdrill alone.
func isGuarded(e *lab.Env) bool {
	target := e.Spec.Target()
	return target.HasOutsiders && target.CanReadFiles && hasMembers(e)
}

// attach returns an Env whose stops pass the guard.
func (g *dataGuard) attach(e *lab.Env) *lab.Env {
	if !isGuarded(e) {
		return e
	}
	guarded := *e
	guarded.AroundStop = g.stop
	return &guarded
}

// asGuarded returns the Env for checks of stops that will pass a guard later.
func asGuarded(e *lab.Env) *lab.Env { return new(dataGuard).attach(e) }

// stop is lab.Env.AroundStop.
func (g *dataGuard) stop(ctx context.Context, m *lab.Node, stop func() error) error {
	if err := g.settle(ctx, m); err != nil {
		return err
	}
	defer g.forgetStop(m)
	if err := g.prepare(ctx, m); err != nil {
		return err
	}
	if err := stop(); err != nil {
		return err
	}
	pending, err := g.readPending(m)
	if pending == nil {
		return err
	}
	return g.checkFiles(ctx, m, pending, false)
}

func (g *dataGuard) forgetStop(m *lab.Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopping = slices.DeleteFunc(g.stopping, func(name string) bool { return name == m.Name })
}

// prepare does all that comes before a stop.
func (g *dataGuard) prepare(ctx context.Context, m *lab.Node) error {
	if process, err := m.Etcd.State(ctx); err != nil || !process.Running {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopping = append(g.stopping, m.Name)
	needsCopy := continuesWith(g.op, m) && !readQuorumView(ctx, g.e).keepsQuorum(m, g.stopping)

	pending, err := readPendingStop(ctx, m)
	if err == nil && pending == nil {
		return nil // It has no data.
	}
	if err == nil && needsCopy {
		err = g.saveCopy(ctx, m, pending)
	}
	if err != nil && needsCopy {
		if refusal := g.refuseUncopied(m, err); refusal != nil {
			return refusal
		}
	}
	if pending == nil {
		return nil // A member must be able to leave a disk that can't be read.
	}

	if err := datadir.Pin(ctx, m, pending.Place); err != nil {
		reliesOnPins := pending.MayServe && !slices.Contains(g.uncopied, m.Name)
		if reliesOnPins {
			return g.refuseUncopied(m, fmt.Errorf("its last writes can't be kept: %w", err))
		}
		g.e.NoteRoutine(m.Name, "its files can't be held open during its stop: %s", err)
	}
	pending.Step = g.step
	return g.writePending(m, pending)
}

// saveCopy never replaces an earlier copy, because the member may have less by now.
func (g *dataGuard) saveCopy(ctx context.Context, m *lab.Node, pending *pendingStop) error {
	footprint, err := pending.Place.ReadFootprint(ctx, m)
	if err != nil {
		return err
	}
	g.e.ExpectData(footprint.Bytes)

	ctx, end := g.beginCopy(ctx, m, "copy its data to this machine")
	defer end()
	dir := filepath.Join(g.dir, m.Name+"-"+time.Now().UTC().Format("20060102-150405.000"))
	if err := pending.Place.SaveFiles(ctx, g.e, m, dir); err != nil {
		return lab.ExplainFullDisk(g.dir, err)
	}
	g.e.NoteRoutine(m.Name, "a verified copy of its data is in %s", dir)
	pending.Copy = dir
	pending.Owner = footprint.Owner
	pending.MayServe = mayServe(ctx, g.e, m)
	return nil
}

// refuseUncopied returns nil if the plan has allowed a stop without a copy. Otherwise the next plan will know of the failure.
func (g *dataGuard) refuseUncopied(m *lab.Node, cause error) error {
	if slices.Contains(g.uncopied, m.Name) {
		g.e.Note(m.Name, "is stopped without a copy of its data, as the plan says: %s", cause)
		return nil
	}
	refusal := fmt.Errorf("%s was not stopped, because no verified copy of its data could be saved on this machine: %w", m.Name, cause)
	return errors.Join(refusal, writeLocal(failureMark(g.e.Cluster, m), nil))
}

// quorumView is who serves, and who votes.
type quorumView struct {
	seen []MemberState
	list []etcd.Listed // empty if no member has a leader, or none tells its list
}

func readQuorumView(ctx context.Context, e *lab.Env) quorumView {
	view := quorumView{seen: observe(ctx, e)}
	var serving []*lab.Node
	for i, s := range view.seen {
		if s.Serving {
			serving = append(serving, e.Nodes[i])
		}
	}
	if len(serving) > 0 {
		list, _ := etcd.Members(ctx, e.Cluster, true, serving...) // Without a list, each stop gets a copy.
		view.list = list.Members
	}
	return view
}

// keepsQuorum tells that a quorum of a member's cluster is seen to serve without the members that stop. It has each acknowledged
// write, and gets a copy when its own turn comes.
func (v quorumView) keepsQuorum(m *lab.Node, stopping []string) bool {
	own := v.findState(m)
	voters, staying := 0, 0
	for _, listed := range v.list {
		if listed.Learner {
			continue
		}
		voters++
		s := v.findState(listed.Node)
		isOfCluster := own.Cluster == "" || s.Cluster == own.Cluster
		if s.Serving && isOfCluster && !slices.Contains(stopping, s.Name) {
			staying++
		}
	}
	return staying >= lab.Quorum(max(voters, 1))
}

// findState returns the zero state for a member that is on none of the hosts.
func (v quorumView) findState(m *lab.Node) MemberState {
	for _, s := range v.seen {
		if m != nil && s.Name == m.Name {
			return s
		}
	}
	return MemberState{}
}

// mayServe is false only if a member is known to lack a quorum.
func mayServe(ctx context.Context, e *lab.Env, m *lab.Node) bool {
	log, err := datadir.ReadStoredLog(ctx, m)
	if err != nil || len(log.Voters) <= 1 {
		return true
	}
	mayVote := max(0, len(log.Voters)-len(e.Nodes))
	answers := false
	for _, s := range observe(ctx, e) {
		if s.Running || s.Unread {
			mayVote++
		}
		if s.Name == m.Name {
			answers = s.Cluster != "" && !s.Serving
		}
	}
	return !answers && mayVote >= lab.Quorum(len(log.Voters))
}
