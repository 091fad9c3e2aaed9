package action_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// bench is a lab under test.
type bench struct {
	*labtest.Lab
	limit time.Duration // deadline of actions, 30 s when 0
}

// up makes a lab for one test, with short ticks.
func up(t *testing.T, members, spares int, change func(*lab.Spec)) *bench {
	t.Helper()
	testenv.SkipIfQuick(t)
	return &bench{Lab: labtest.Up(t, members, spares, change)}
}

// perform is the action of an operation.
func perform(name string) *action.Operation { return action.Operations()[name]().(*action.Operation) }

// do performs an action the way the engine does.
func (b *bench) do(t *testing.T, v lab.Action, args ...string) error {
	t.Helper()
	if err := labtest.Fill(v, args...); err != nil {
		t.Fatalf("%T: %s", v, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), cmp.Or(b.limit, 30*time.Second))
	defer cancel()
	if err := b.Aim(ctx, v); err != nil {
		t.Fatal(err)
	}
	return v.Do(ctx, b.Env)
}

// must fails the test unless an action went well.
func (b *bench) must(t *testing.T, v lab.Action, args ...string) {
	t.Helper()
	if err := b.do(t, v, args...); err != nil {
		t.Fatalf("%T %v: %s", v, args, err)
	}
}

// refused wants the tool to refuse, or us, and to say text.
func (b *bench) refused(t *testing.T, text string, v lab.Action, args ...string) {
	t.Helper()
	err := b.do(t, v, args...)
	var exit *lab.ExitError
	var fail *lab.Failure
	switch {
	case err == nil:
		t.Fatalf("%T %v: done, want a refusal that says %q", v, args, text)
	case errors.As(err, &exit) && strings.Contains(exit.Text(), text), errors.As(err, &fail) && strings.Contains(fail.Error(), text):
	default:
		t.Fatalf("%T %v: want a refusal that says %q, got %T: %s", v, args, text, err, err)
	}
}

// fails wants an error of any kind that says text.
func (b *bench) fails(t *testing.T, text string, v lab.Action, args ...string) {
	t.Helper()
	if err := b.do(t, v, args...); err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("%T %v: %v, want %q", v, args, err, text)
	}
}

// status is what a look says of one node.
func (b *bench) status(t *testing.T, name string) lab.Status {
	t.Helper()
	s, found := lab.FindStatus(b.Look(t.Context()), name)
	if !found {
		t.Fatalf("no node %s", name)
	}
	return s
}

// leader waits for a leader and names it.
func (b *bench) leader(t *testing.T) string {
	t.Helper()
	m, _, err := etcd.WaitForLeader(t.Context(), b.Env, 30*time.Second)
	testenv.Must(t, err)
	return m.Name
}

// states are those of the members' processes, by name.
func (b *bench) states(t *testing.T) map[string]lab.ServiceState {
	t.Helper()
	all := map[string]lab.ServiceState{}
	for _, m := range b.Nodes {
		state, err := m.Etcd.State(t.Context())
		testenv.Must(t, err)
		all[m.Name] = state
	}
	return all
}

// other is a node that is none of the given, in order of name.
func (b *bench) other(not ...string) *lab.Node {
	for _, m := range b.Nodes[:b.Spec.Members] {
		if !strings.Contains(strings.Join(not, ","), m.Name) {
			return m
		}
	}
	return nil
}
