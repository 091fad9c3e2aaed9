package judge

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// scriptJournal makes an event a second from a script, after a start at which a leads b in term 2. Names are also IDs.
//
//	b sees 3 a          b's status has term 3 and the leader a, or none if that is left out
//	b found-leader 3 a  b has logged this; any lab.RaftKind will do
//	b down, b gap       b doesn't answer; its log can't be read
//	all restored        later statuses have another cluster ID
func scriptJournal(script string) (events []lab.Event) {
	cluster := "first"
	for i, line := range strings.Split("a sees 2 a, b sees 2 a,"+script, ",") {
		words := append(strings.Fields(line), "", "")
		name, verb, leader := words[0], words[1], words[3]
		term, _ := strconv.ParseUint(words[2], 10, 64)
		e := lab.Event{T: float64(i), Kind: lab.EventStatus, Host: name}
		switch verb {
		case "restored":
			cluster = "second"
		case "gap":
			e.Kind = lab.EventLogGap
		case "down":
			e.Status = &lab.Status{Role: "down"}
		case "sees":
			state := raftState{Member: name, Term: term, leader: leader}
			e.Status = new(state.applyTo(lab.Status{Up: true, ID: name, Cluster: cluster}))
		default:
			e.Kind, e.Raft = lab.EventRaft, &lab.RaftEvent{Kind: lab.RaftKind(verb), Member: name, Term: term, Leader: leader}
		}
		events = append(events, e)
	}
	return events
}

func TestRolesAreWhatTheJournalProves(t *testing.T) {
	for name, c := range map[string]struct{ script, leaders, elections, laneOfB string }{
		"nothing happens": {
			script: "b sees 2 a", leaders: "a2", elections: "0", laneOfB: "follower2"},
		"a new leader has not committed yet": {
			script:  "a down, b candidate 4, b leader 4, b sees 2 b, b sees 4 b",
			leaders: "a2 b4", elections: "1", laneOfB: "follower2 none4 leader4"},
		"the same without logs": {
			script:  "a down, b sees 2, b sees 2 b, b sees 4 b",
			leaders: "a2 b4", elections: "1 to 2", laneOfB: "follower2 none0 leader0 leader4"},
		"without logs, no term is skipped": {
			script:  "a down, b sees 2 b, b sees 3 b",
			leaders: "a2 b3", elections: "1", laneOfB: "follower2 leader0 leader3"},
		"without logs, a leader never commits": {
			script:  "a down, b sees 2 b",
			leaders: "a2 b0", elections: "at least 1", laneOfB: "follower2 leader0"},
		"without logs, a leader comes and goes between two polls": {
			script:  "b sees 3 b, b sees 4 b",
			leaders: "a2 3 b4", elections: "2", laneOfB: "follower2 leader0 leader4"},
		"without logs, only a follower sees a leader": {
			script:  "b down, a sees 3 b, a sees 4 a",
			leaders: "a2 b3 a4", elections: "2", laneOfB: "follower2 down0"},
		"an isolated member raises its term": {
			script:  "b candidate 3, b sees 2, b candidate 4, b sees 2, b candidate 5",
			leaders: "a2", elections: "0", laneOfB: "follower2 none3 none4 none5"},
		"a follower misses its leader's re-election": {
			script:  "a leader 4, b follower 4, b sees 4 a",
			leaders: "a2 a4", elections: "1", laneOfB: "follower2 follower4"},
		"a restarted member has forgotten its leader": {
			script:  "b follower 2, b started 2, b sees 2, b found-leader 2 a, b sees 2 a",
			leaders: "a2", elections: "0", laneOfB: "follower2 none2 follower2"},
		"a restore repeats leader and term": {
			script:  "a down, b down, all restored, a leader 2, a sees 2 a",
			leaders: "a2 a2", elections: "1", laneOfB: "follower2 down0"},
		"a restore without logs": {
			script:  "a down, b down, all restored, b sees 1 b, b sees 2 b",
			leaders: "a2 b2", elections: "at least 1", laneOfB: "follower2 down0 leader0 leader2"},
		"the leader's log is missing": {
			script:  "a gap, b found-leader 4 a, a sees 4 a",
			leaders: "a2 a4", elections: "1 to 2", laneOfB: "follower2 follower4"},
		"the log of a dead member is missing": {
			script:  "a down, b leader 4, b sees 4 b, a gap",
			leaders: "a2 b4", elections: "1 to 2", laneOfB: "follower2 leader4"},
		"the log level is raised": {
			script:  "a down, b leader 3, b sees 3 b, b down, b sees 5 b",
			leaders: "a2 b3 b5", elections: "2 to 3", laneOfB: "follower2 leader3 down0 leader5"},
		"a line is dated too late": {
			script:  "a down, b sees 2 b, b leader 4",
			leaders: "a2 b4", elections: "1", laneOfB: "follower2 leader4"},
	} {
		roles := ReadRoles(scriptJournal(c.script))
		var leaders, lane []string
		for _, l := range roles.Leaders {
			leaders = append(leaders, fmt.Sprint(l.Member, l.Term))
		}
		for _, change := range roles.Members["b"] {
			lane = append(lane, fmt.Sprint(change.Role, change.Term))
		}
		got := []string{strings.Join(leaders, " "), roles.Elections.String(), strings.Join(slices.Compact(lane), " ")}
		if want := []string{c.leaders, c.elections, c.laneOfB}; !slices.Equal(got, want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, want)
		}
	}
}

func TestMembersAtAFailureHaveTheirLoggedTerm(t *testing.T) {
	events := append(scriptJournal("b candidate 3, b sees 2, b candidate 20"),
		lab.Event{T: 10, Kind: lab.EventStep}, lab.Event{T: 11, Kind: lab.EventDone, Verdict: lab.Fail})
	if got := readStory(events).atFailure; got[0].Term != 2 || got[1].Term != 20 {
		t.Errorf("want the terms 2 and 20, got %+v", got)
	}
}
