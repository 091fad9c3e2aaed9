package action_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// files lists what lies in the directory of a host, and in its data directory.
func (b *bench) files(t *testing.T, m *lab.Node) string {
	t.Helper()
	out, err := m.Host.Run(t.Context(), lab.Cmd{Argv: []string{"sh", "-c", `ls -d "$1"* "$2"/*`, "sh", m.Etcd.Config, m.Etcd.DataDir}})
	var exit *lab.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(out.Stdout)
}

// quickly lets etcd change its members without five seconds of connection.
func quickly(s *lab.Spec) { s.Flags = map[string]string{"strict-reconfig-check": "false"} }

//test:needs labs
func TestOperations(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 1, quickly)
	b.limit = time.Minute
	id := b.status(t, "m1").Cluster
	b.must(t, &action.Put{}, "key=kept", "value=yes")
	m1, m4 := b.Nodes[0], b.Nodes[3]

	// What must not be tried is not, and nothing is left of it.
	b.refused(t, "Use `grow`", perform("shrink"), "to=4")
	b.refused(t, "more than 2", perform("grow"), "to=2")
	b.refused(t, "nodes that join: want 2", perform("grow"), "to=5")
	b.refused(t, "is already a member", perform("replace"), "member=m1", "with=m2")
	b.refused(t, "m4 is not a member", perform("replace"), "member=m4", "with=m4")
	b.refused(t, "on its own host", perform("replace"), "member=m1", "with=m1")
	b.refused(t, "no unfinished operation", &action.Resume{})
	if all, err := operation.List(b.Cluster); err != nil || len(all) > 0 {
		t.Fatalf("operations that were refused: %v %v", all, err)
	}

	// One that lives and leads is replaced last, and fenced.
	b.must(t, &action.MoveLeader{}, "to=m1")
	b.must(t, perform("replace"), "member=m1", "with=m4")
	b.counts(t, 3, 0)
	if s := b.status(t, "m4"); s.Cluster != id || s.Role == "learner" || !s.Up {
		t.Errorf("m4: %+v", s)
	}
	if f := b.files(t, m1); !strings.Contains(f, "/left-") || strings.Contains(f, m1.Etcd.DataDir+"/member") || strings.Contains(f, m1.Etcd.Config+"\n") {
		t.Errorf("m1 is not fenced: %s", f)
	}
	b.Notes()
	b.must(t, perform("replace"), "member=m1", "with=m4")
	if n := b.Notes(); !strings.Contains(n, "nothing to do") {
		t.Errorf("replaced again: %s", n)
	}

	// While the operation is interrupted, the cluster changes. The operation is not
	// resumed until the cluster is as it was.
	b.must(t, perform("shrink"), "to=2", "members=m2", "cut=2")
	b.refused(t, "has an unfinished operation", perform("grow"), "to=4")
	b.must(t, &action.MemberAdd{}, "member=m1", "start=false")
	b.refused(t, "members: want", &action.Resume{})
	b.must(t, &action.MemberRemove{}, "member=m1")
	b.must(t, &action.Resume{})
	b.counts(t, 2, 0)

	// What was removed while it lived comes back, anew, when that is undone.
	b.must(t, perform("grow"), "to=3", "with=m1")
	b.counts(t, 3, 0)
	old := b.status(t, "m4").ID
	b.must(t, perform("shrink"), "to=2", "members=m4", fmt.Sprintf("cut=%d", cutAt(t, b, "fence m4", perform("shrink"), "to=2", "members=m4")))
	b.must(t, &action.Rollback{})
	b.counts(t, 3, 0)
	if x, ok := b.ListMembers(t).Of(m4); !ok || x.Learner || x.HexID() == old {
		t.Errorf("m4 after the way back: %+v, was %s", x, old)
	}
	b.Has(t, "kept", "yes")
}

// What a drill gives to an operation is one list of arguments, also in the record
// of a run, and belongs to each run alone.
func TestOperationArguments(t *testing.T) {
	grow := perform("grow")
	if err := labtest.Fill(grow, "to=5", "backup-first=true", "cut=3"); err != nil {
		t.Fatal(err)
	}
	data, err := json.Marshal(grow)
	var got struct {
		To, Cut     int
		BackupFirst bool
	}
	if err := errors.Join(err, json.Unmarshal(data, &got)); err != nil || got.To != 5 || got.Cut != 3 || !got.BackupFirst {
		t.Errorf("%s: %+v, %v", data, got, err)
	}
	again := drill.Copy(grow).(*action.Operation)
	if err := labtest.Fill(again, "to=7"); err != nil {
		t.Fatal(err)
	}
	if grow.Operation.(*members.Grow).To != 5 {
		t.Errorf("a copy shares its arguments: %+v", grow.Operation)
	}
	if labtest.Fill(perform("grow"), "to=0") == nil {
		t.Error("grow to=0 is taken")
	}
	if _, err := json.Marshal(perform("recover-quorum")); err != nil {
		t.Error(err)
	}
}

// cutAt is the number of records an operation has when a step begins.
func cutAt(t *testing.T, b *bench, step string, v *action.Operation, args ...string) int {
	t.Helper()
	if err := labtest.Fill(v, args...); err != nil {
		t.Fatal(err)
	}
	e := &lab.Env{Cluster: b.Cluster, Observe: b.Observe}
	if err := v.Decide(t.Context(), e, survey.New(e)); err != nil {
		t.Fatal(err)
	}
	steps, err := v.Steps(e)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range steps {
		if s.Name == step {
			return 2*i + 2
		}
	}
	t.Fatalf("no step %q", step)
	return 0
}

// One by one: restarts, and space.
//
//test:needs labs
func TestOneByOne(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0, func(s *lab.Spec) { s.Quota = 16 << 20 })
	b.limit = time.Minute
	before, first := b.states(t), b.leader(t)
	b.must(t, perform("rolling-restart"), "cut=5") // two records a step: in the middle of the second one's stop
	b.must(t, &action.Resume{})
	for name, state := range b.states(t) {
		if state.PID == before[name].PID {
			t.Errorf("%s was not restarted", name)
		}
	}
	if now := b.leader(t); now == first {
		t.Errorf("%s still leads: nothing was handed over", now)
	}

	out := b.leader(t)
	b.must(t, perform("suspend"), "member="+out)
	if now := b.leader(t); now == out || b.states(t)[out].Running {
		t.Errorf("%s was suspended: leader %s, processes %v", out, now, b.states(t))
	}
	b.refused(t, "would lose quorum", perform("suspend"), "member="+b.leader(t))
	b.must(t, perform("unsuspend"))
	if !b.states(t)[out].Running {
		t.Errorf("%s was not started again", out)
	}

	b.Notes()
	b.must(t, perform("free-space"))
	b.must(t, perform("defrag-all"))
	if n := b.Notes(); strings.Count(n, "nothing to do") != 2 {
		t.Errorf("without an alarm, without free space: %s", n)
	}
	b.fails(t, "before it had that many records", perform("free-space"), "cut=99")
	cli := labtest.Connect(t, b.Cluster)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	value := strings.Repeat("x", 1<<20)
	var err error
	for err == nil && ctx.Err() == nil {
		_, err = cli.Put(ctx, "big", value)
	}
	if err == nil || !strings.Contains(err.Error(), "space exceeded") {
		t.Fatal(err)
	}
	b.refused(t, "the cluster has an alarm", perform("shrink"), "to=1")
	b.must(t, perform("free-space"))
	ctx, cancel = context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, err := cli.Put(ctx, "big", value); err != nil {
		t.Errorf("after space was freed: %s", err)
	}
	if alarms := b.alarms(t); len(alarms) > 0 {
		t.Error(alarms)
	}
}
