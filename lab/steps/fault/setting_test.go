package fault_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

// begin injects a fault, and returns what heals it in the same process. That may be called again.
func (b *bed) begin(f lab.Fault, e *lab.Env) (heal func()) {
	b.t.Helper()
	if err := f.Inject(b.t.Context(), e); err != nil {
		b.t.Fatal(err)
	}
	until(b.t, f, e, lab.Active)
	return func() {
		b.t.Helper()
		if err := f.Heal(b.t.Context(), e); err != nil {
			b.t.Fatal(err)
		}
		until(b.t, f, e, lab.Healed)
	}
}

func named(text string, names ...string) lab.Selector { return lab.Selector{Text: text, Names: names} }

//test:needs labs
func TestASiteThatIsCutOffKeepsItsInnerLinks(t *testing.T) {
	t.Parallel()
	s := spec(3, 0)
	s.Sites = map[string][]string{"east": {"m1", "m2"}, "west": {"m3"}}
	s.RoundTrips = lab.RoundTrips{"all": 20 * time.Millisecond}
	b := newBed(t, s)
	heal := b.begin(&fault.Cut{Member: named("east", "m1", "m2"), Shape: "isolate", Mode: "reject"}, b.env("site"))
	if _, err := b.Links.Probe(t.Context(), "m1", "m2"); err != nil {
		t.Errorf("within the site: %v", err)
	}
	if _, err := b.Links.Probe(t.Context(), "m1", "m3"); err == nil {
		t.Error("a message has left the site")
	}
	heal()

	gigabit, e := &fault.Throttle{Member: named("west", "m3"), Rate: 125_000_000}, b.env("gigabit")
	never(t, gigabit, e, "nothing was injected")
	b.begin(gigabit, e)()
	rules, err := b.Links.Rules(t.Context())
	if err != nil || len(rules) != 4 || rules[0].Rule.Delay != 10*time.Millisecond {
		t.Errorf("want only the distances to m3, got %+v, %v", rules, err)
	}
}

//test:needs labs
func TestAConnectionToADeadHostHangsUntilItBoots(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(1, 0))
	m := b.Nodes[0]
	conn, err := m.Host.Dial(t.Context(), address.HostPort(m.Etcd.ClientURL))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	hangs := func(limit time.Duration) bool {
		_ = conn.SetReadDeadline(time.Now().Add(limit))
		_, err := conn.Read(make([]byte, 1))
		return errors.Is(err, os.ErrDeadlineExceeded)
	}

	f, e := &fault.PowerOff{Member: named("m1", "m1")}, b.env("dark")
	heal := b.begin(f, e)
	if !hangs(300*time.Millisecond) || findEnd(t, f, e) != "" {
		t.Error("the host shows a sign of life")
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.FindEnd(ended, e); err == nil {
		t.Error("a look that was cut short counts as one at a dead host")
	}
	heal()
	if hangs(20 * time.Second) {
		t.Error("the connection has survived the boot")
	}
	awaitEnd(t, f, e)
}

//test:needs labs
func TestListsAndTheLimitsOfAContainer(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(1, 0))
	lists, e := &fault.Overload{Clients: 2, Kind: "ranges", Prefix: "pods/"}, b.env("lists")
	if err := lists.Inject(t.Context(), e); !errors.As(err, new(*lab.UnchangedError)) {
		t.Errorf("lists of nothing: got %v, want a refusal", err)
	}
	if err := b.put("pods/a", strings.Repeat("x", 100_000)); err != nil {
		t.Fatal(err)
	}
	never(t, lists, e, "nothing was injected")
	defer b.begin(lists, e)()

	limit, e := &fault.Throttle{Member: named("m1", "m1"), CPU: 0.05}, b.env("cpu")
	never(t, limit, e, "nothing was injected")
	heal := b.begin(limit, e)
	if evidence := findEnd(t, limit, e); evidence != "" {
		t.Error(evidence)
	}
	heal()
	awaitEnd(t, limit, e)

	b.exceedMemory()
}

// exceedMemory has m1 killed by a limit that no etcd can meet, and heals that.
func (b *bed) exceedMemory() {
	t := b.t
	var warnings []string
	limit, e := &fault.Throttle{Member: named("m1", "m1"), Memory: 1 << 20}, b.env("memory")
	e.Journal = lab.NewJournal(nil, time.Now(), func(event lab.Event) {
		if event.Kind == lab.EventWarning {
			warnings = append(warnings, event.Text)
		}
	})
	never(t, limit, e, "nothing was injected")
	if err := limit.Inject(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	until(t, limit, e, lab.Active)
	until(t, &fault.Crash{Member: named("m1", "m1")}, e, lab.Active)

	b.heal(t, limit, e, record(t, limit))
	b.ready(1)
	if len(warnings) == 0 || !strings.Contains(warnings[0], "m1 was killed by its memory limit of 1MiB") {
		t.Errorf("the report would say %q", warnings)
	}
}
