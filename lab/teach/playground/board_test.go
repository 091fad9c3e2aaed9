package playground

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/live"
)

// scene is a board on a cluster whose events and answers the test makes up. At first m1 leads m2 and m3.
type scene struct {
	*Board
	t      *testing.T
	answer error // The next step ends with it.
}

func newScene(t *testing.T) *scene {
	t.Helper()
	c := &lab.Cluster{ID: "x", Capabilities: lab.Capabilities{lab.CapSignal: "", lab.CapMembers: "", lab.CapChange: "", lab.CapLinks: ""}}
	c.Spec.Members, c.Spec.Spares, c.Spec.Election = 3, 1, election
	for _, name := range []string{"m1", "m2", "m3", "m4"} {
		c.Nodes = append(c.Nodes, &lab.Node{Name: name})
	}
	page, err := reports.NewLive("test")
	if err != nil {
		t.Fatal(err)
	}
	s := &scene{t: t}
	perform := func(context.Context, *lab.Cluster, *lab.Step) error { return s.answer }
	s.Board = NewBoard(Access{Parts: engine.NewParts(), Perform: perform}, c, page, func() {})
	s.recording = newRecording()
	s.accept(t.Context())
	s.see("m1", 2, "m1", "m2", "m3")
	return s
}

func (s *scene) happen(e lab.Event) {
	e.Wall = time.Now()
	s.tell(e)
}

// see makes members follow a leader, which may be empty.
func (s *scene) see(leader string, term uint64, names ...string) {
	for _, name := range names {
		status := lab.Status{Name: name, ID: name, Up: true, Role: "follower", Leader: leader, Term: term}
		switch leader {
		case name:
			status.Role = "leader"
		case "":
			status.Role = "none"
		}
		s.happen(lab.Event{Kind: lab.EventStatus, Host: name, Status: &status})
	}
}

func (s *scene) click(id string, answer error) {
	s.t.Helper()
	s.answer = answer
	if err := s.Press(live.Press{ID: id, Key: "color", Value: "no"}); err != nil {
		s.t.Fatalf("%s: %v", id, err)
	}
	s.running.Wait()
}

func (s *scene) crash(name string) {
	s.t.Helper()
	s.click("crash/"+name, nil)
	s.happen(lab.Event{Kind: lab.EventFault, Fault: name + "-down", Name: "crash", Selector: &lab.Selector{Names: []string{name}}})
	s.happen(lab.Event{Kind: lab.EventActive, Fault: name + "-down"})
}

func (s *scene) listIDs() (ids []string) {
	for _, c := range s.describe().Controls {
		ids = append(ids, c.ID)
	}
	return ids
}

// wantSteps compares the steps of the drill, without their limits, names and reasons.
func (s *scene) wantSteps(want ...string) {
	s.t.Helper()
	text := s.recording.write(s.cluster.Spec, s.look(), nil)
	if _, err := drill.Parse("playground.yaml", text, s.access.Parts.Catalog, nil); err != nil {
		s.t.Fatalf("%v\n%s", err, text)
	}
	_, steps, _ := strings.Cut(string(text), "steps:\n")
	steps = regexp.MustCompile(`(?m)^  (- \{)?|, (as|within|why): .*|\}$`).ReplaceAllString(steps, "")
	if got := strings.Split(strings.TrimSpace(steps), "\n"); !slices.Equal(got, want) {
		s.t.Errorf("got\n%s", text)
	}
}

func TestOnlyWhatCanWorkIsOffered(t *testing.T) {
	s := newScene(t)
	want := func(offered, withheld string) {
		t.Helper()
		ids := s.listIDs()
		for id := range strings.FieldsSeq(offered + " " + withheld) {
			if slices.Contains(ids, id) != slices.Contains(strings.Fields(offered), id) {
				t.Errorf("%s is wrong in %v", id, ids)
			}
		}
	}
	want("crash/m1 move-leader/m2 member-add/m4 cut/link/m1/m2 member-remove/m3", "move-leader/m1 member-promote/m2 crash/m4")
	s.crash("m3")
	want("heal/m3-down member-remove/m3 move-leader/m2", "crash/m3 put/m3 slow/m1/m3 member-add/m4 member-remove/m2")
	s.crash("m2")
	want("put/m1 get/own/m1 heal/m2-down", "member-remove/m3 move-leader/m2")
	if err := s.Press(live.Press{ID: "member-remove/m3"}); err == nil {
		t.Error("what is not on offer was accepted")
	}
}

func TestAUsersClusterGetsNoChangeWithoutTheGate(t *testing.T) {
	s := newScene(t)
	s.cluster.Spec.Adopt = &lab.Adopt{Name: "prod"}
	if ids := s.listIDs(); len(ids) > 0 {
		t.Errorf("read-only: %v", ids)
	}
	s.cluster.Spec.Adopt.Confirmed = "prod"
	ids := strings.Join(s.listIDs(), " ")
	if !strings.Contains(ids, "crash/m1") || regexp.MustCompile(`wipe|member-|restart|move-leader`).MatchString(ids) {
		t.Errorf("with changes: %s", ids)
	}
}

func TestKeysAndValuesStayWords(t *testing.T) {
	s := newScene(t)
	for _, p := range []live.Press{{Key: "", Value: "a"}, {Key: "--lab", Value: "a"}, {Key: "a", Value: "${var:x}"}, {Key: "a", Value: "b\nc"},
		{Key: "a", Value: strings.Repeat("b", 17)}} {
		p.ID = "put/m1"
		if s.Press(p) == nil {
			t.Errorf("%+v was accepted", p)
		}
	}
}

func TestADrillHasRolesUnlessALaterStepNeedsAName(t *testing.T) {
	s := newScene(t)
	s.crash("m1")
	s.see("m3", 3, "m2", "m3")
	s.click("put/m2", nil)
	s.wantSteps("break: crash, member: leader", "check: leader, changed: true", `do: put, key: color, value: "no", through: follower`)

	s.crash("m2")
	s.see("", 3, "m3")
	s.click("get/m3", &lab.ExitError{})
	s.wantSteps("do: move-leader, to: m1", "break: crash, member: leader", "check: leader, changed: true", "do: move-leader, to: m3",
		`do: put, key: color, value: "no", through: follower`, "break: crash, member: m2", "check: leader, none: true",
		"check: reads, refused: true, through: m3")
}

func TestWhatDependsOnTimingIsNotChecked(t *testing.T) {
	s := newScene(t)
	s.crash("m1")
	s.click("put/m2", &lab.ExitError{})
	s.wantSteps("break: crash, member: leader", "# Write color = no through m2: there was no answer, but that depends on timing.")
}

func TestLogsEndWithTheFirstEntryOfAnotherClient(t *testing.T) {
	isStopped := false
	g := &logGuard{written: map[string]bool{}, stop: func() { isStopped = true }}
	g.expect(newStep("do", "put", "key", "color", "value", "blue"))
	sample := func(span lab.LogSpan) lab.Event {
		return lab.Event{Kind: lab.EventLogs, Logs: []lab.LogTail{{Spans: []lab.LogSpan{{Request: lab.Bookkeeping}, span}}}}
	}
	if e, isShown := g.check(sample(lab.LogSpan{Request: "put color blue"})); !isShown || e.Logs == nil {
		t.Errorf("its own write: %+v", e)
	}
	if e, _ := g.check(sample(lab.LogSpan{Request: lab.Bookkeeping, Replaced: "put color secret"})); e.Logs != nil || !isStopped {
		t.Errorf("another write: %+v", e)
	}
	if _, isShown := g.check(sample(lab.LogSpan{Request: "put color blue"})); isShown {
		t.Error("the logs have come back")
	}
}

func TestWhileAMoveWaits(t *testing.T) {
	s := newScene(t)
	release := make(chan struct{})
	s.access.Perform = func(_ context.Context, _ *lab.Cluster, step *lab.Step) error {
		if step.Kind == "do" {
			<-release
		}
		return nil
	}
	press := func(id string) error { return s.Press(live.Press{ID: id, Key: "color", Value: "blue"}) }
	testenv.Must(t, press("put/m2"), press("pause/m2"))
	release <- struct{}{}
	s.running.Wait()
	s.wantSteps("do: move-leader, to: m1", "check: writes, through: m2", "do: put, key: color, value: blue, through: m2",
		"break: pause, member: follower")

	testenv.Must(t, press("move-leader/m3"))
	if press("crash/m1") == nil {
		t.Error("the leader can be crashed in the middle of a handover")
	}
	close(release)
	s.running.Wait()
}

func TestAMemberThatIsBeingRemovedTakesNoRequests(t *testing.T) {
	s := newScene(t)
	release := make(chan struct{})
	s.access.Perform = func(context.Context, *lab.Cluster, *lab.Step) error {
		<-release
		return nil
	}
	testenv.Must(t, s.Press(live.Press{ID: "member-remove/m2"}))
	if ids := s.listIDs(); slices.Contains(ids, "put/m2") || !slices.Contains(ids, "put/m3") {
		t.Errorf("want a write through m3 but not through m2: %q", ids)
	}
	close(release)
	s.running.Wait()
}
