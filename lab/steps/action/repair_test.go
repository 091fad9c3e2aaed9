package action_test

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// calmly is quickly with etcd's own ticks: members are killed here when others
// are already down, and an election too many says nothing.
func calmly(s *lab.Spec) {
	quickly(s)
	s.Heartbeat, s.Election = 100*time.Millisecond, time.Second
}

// rot puts another value of the same length into a member's database.
func (b *bench) rot(t *testing.T, name, was, is string) {
	t.Helper()
	b.must(t, &action.Stop{}, "member="+name)
	m, err := b.Node(name)
	if err != nil {
		t.Fatal(err)
	}
	file := path.Join(m.Etcd.DataDir, "member", "snap", "db")
	data, err := lab.ReadFile(t.Context(), m.Host, file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(data, []byte(was)) || len(was) != len(is) {
		t.Fatalf("the database of %s has no %q that could become %q", name, was, is)
	}
	if err := lab.WriteFile(t.Context(), m.Host, file, 0o600, bytes.ReplaceAll(data, []byte(was), []byte(is))); err != nil {
		t.Fatal(err)
	}
	b.must(t, &action.Start{}, "member="+name, "ready=true")
}

// alarms are those of the cluster, as m1 knows them.
func (b *bench) alarms(t *testing.T) []string {
	t.Helper()
	alarms, err := etcd.Alarms(testenv.Within(t, 30*time.Second), &lab.Env{Cluster: b.Cluster}, b.Nodes[0])
	if err != nil {
		t.Fatal(err)
	}
	return alarms
}

// raise raises CORRUPT for a member id, as a check of etcd's own does.
func (b *bench) raise(t *testing.T, id uint64) {
	t.Helper()
	corrupt := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: pb.AlarmType_CORRUPT}
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		return lab.Until(ctx, "an alarm to be raised", func(ctx context.Context) error {
			_, err := pb.NewMaintenanceClient(cli.ActiveConnection()).Alarm(ctx, corrupt)
			return err
		})
	})
}

// reads wants a value in a linearizable read through each of the members.
func (b *bench) reads(t *testing.T, key, want string, through ...string) {
	t.Helper()
	for _, name := range through {
		m, err := b.Node(name)
		if err != nil {
			t.Fatal(err)
		}
		r, err := labtest.Connect(t, b.Cluster, m).Get(testenv.Within(t, 30*time.Second), key)
		if err != nil || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != want {
			t.Errorf("%s through %s: %v, %v; want %q", key, name, r, err, want)
		}
	}
}

//test:needs labs
func TestRepair(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 1, calmly)
	b.limit = 3 * time.Minute
	id := func(name string) string { return b.status(t, name).ID }
	b.must(t, &action.Put{}, "key=truth", "value=what-is-right")

	// Without an alarm and with equal data there is nothing to do. A member whose hash
	// agrees with the others is not removed.
	b.must(t, perform("repair"))
	if n := b.Notes(); !strings.Contains(n, "nothing to do") {
		t.Errorf("repaired without damage: %s", n)
	}
	b.refused(t, "the same data as the majority", perform("repair"), "member=m2")
	b.refused(t, "m4 is not a member", perform("repair"), "member=m4")
	b.refused(t, "names all members", perform("repair"), "member=voters", "force=true")

	// One that does not answer is not taken for right.
	b.must(t, &action.Stop{}, "member=m3")
	b.refused(t, "name it with `member` if it is damaged", perform("repair"))
	b.must(t, &action.Start{}, "member=m3", "ready=true")

	// An alarm that a member left behind which is long gone: the data is equal.
	m3 := id("m3")
	b.raise(t, 0xdead)
	b.refused(t, "`repair` clears CORRUPT", perform("shrink"), "to=2")
	b.Notes()
	b.must(t, perform("repair"), "stay-away=200ms")
	if n := b.Notes(); !strings.Contains(n, "Only the alarm") || !strings.Contains(n, "CORRUPT of dead") {
		t.Errorf("an alarm without damage: %s", n)
	}
	if alarms := b.alarms(t); len(alarms) > 0 || id("m3") != m3 {
		t.Errorf("alarms %v, m3 is %s and was %s", alarms, id("m3"), m3)
	}

	// The leader is wrong, and the alarm names another one. Taken back before
	// the removal all is as before; after it there is only the way forward.
	b.rot(t, "m3", "what-is-right", "what-is-wrong")
	b.must(t, &action.MoveLeader{}, "to=m3")
	b.raise(t, 0xdead)
	b.must(t, perform("repair"), fmt.Sprintf("cut=%d", cutAt(t, b, "remove m3", perform("repair"))))
	if s := b.status(t, "m3"); s.Up {
		t.Errorf("m3 still serves: %+v", s)
	}
	b.must(t, &action.Rollback{})
	b.reads(t, "truth", "what-is-wrong", "m3")
	if id("m3") != m3 {
		t.Errorf("m3 is another member after the way back")
	}
	b.must(t, &action.MoveLeader{}, "to=m3")
	b.must(t, perform("repair"), fmt.Sprintf("cut=%d", cutAt(t, b, "disarm the alarms", perform("repair"))))
	b.refused(t, "can't be rolled back past step 2, remove m3", &action.Rollback{})
	b.must(t, &action.Resume{})
	b.reads(t, "truth", "what-is-right", "m1", "m2", "m3")
	b.counts(t, 3, 0)
	if alarms := b.alarms(t); len(alarms) > 0 || id("m3") == m3 {
		t.Errorf("alarms %v, m3 is %s and was %s", alarms, id("m3"), m3)
	}
	node, err := b.Node("m3")
	if err != nil {
		t.Fatal(err)
	}
	if f := b.files(t, node); !strings.Contains(f, node.Etcd.DataDir+"/left-") {
		t.Errorf("what m3 had does not lie aside: %s", f)
	}
	b.Notes()
	b.must(t, perform("repair"))
	if n := b.Notes(); !strings.Contains(n, "nothing to do") {
		t.Errorf("repaired again: %s", n)
	}
}

// All three members have different data, so the user has to say which are wrong. A
// member still votes for its own removal.
//
//test:needs labs
func TestRepairWithoutMajority(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0, calmly)
	b.limit = 3 * time.Minute
	b.must(t, &action.Put{}, "key=truth", "value=what-is-right")
	b.rot(t, "m2", "what-is-right", "what-is-wrong")
	b.rot(t, "m3", "what-is-right", "what-is-worse")
	b.raise(t, 0)
	b.refused(t, "the hashes don't show which data is right", perform("repair"))
	b.refused(t, "the hashes don't show which data is right", perform("repair"), "member=m2")

	// The removal is stored although the alarm forbids writes. So the last member goes on
	// alone, even after it crashed at that moment.
	args := []string{"member=m2, m3"}
	b.must(t, perform("repair"), append(args, fmt.Sprintf("cut=%d", cutAt(t, b, "disarm the alarms", perform("repair"), args...)))...)
	b.counts(t, 1, 0)
	m1 := b.Nodes[0]
	if err := m1.Etcd.Signal(t.Context(), "KILL"); err != nil {
		t.Fatal(err)
	}
	b.must(t, &action.Start{}, "member=m1") // not ready: /readyz knows of the alarm
	b.must(t, &action.Resume{})
	b.counts(t, 3, 0)
	b.reads(t, "truth", "what-is-right", "m1", "m2", "m3")
	if alarms := b.alarms(t); len(alarms) > 0 {
		t.Error(alarms)
	}
}
