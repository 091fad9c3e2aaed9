package judge

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

// parseRuleRoles reads one event for each second. "a b 2" is a status: a follows b in term 2, where "-" is nobody. "down",
// "spare", "learner", "restored" or "shorter" may follow. "a: found-leader 3 b" is a line of a's log, and "a: gap" a gap in it.
func parseRuleRoles(text string) (events []lab.Event) {
	for i, line := range strings.Split(text, ", ") {
		words := append(strings.Fields(line), "", "")
		name, isLine := strings.CutSuffix(words[0], ":")
		term, _ := strconv.ParseUint(words[2], 10, 64)
		e := lab.Event{T: float64(i + 1), Kind: lab.EventStatus, Host: name}
		switch {
		case words[1] == "gap":
			e.Kind = lab.EventLogGap
		case isLine:
			e.Kind, e.Seconds = lab.EventRaft, 0.5
			e.Raft = &lab.RaftEvent{Kind: lab.RaftKind(words[1]), Member: name, Term: term, Leader: words[3]}
		default:
			e.Status = newRuleStatus(name, words[1], term, words[3])
		}
		events = append(events, e)
	}
	return events
}

func newRuleStatus(name, leader string, term uint64, oddity string) *lab.Status {
	st := &lab.Status{Up: true, ID: name, Cluster: "c", Leader: leader, Role: "follower", Term: term, Index: 9}
	switch leader {
	case name:
		st.Role = "leader"
	case "-":
		st.Role, st.Leader = "none", ""
	}
	switch oddity {
	case "down", "spare":
		return &lab.Status{Absent: oddity == "spare"}
	case "learner":
		st.Role = oddity
	case "restored":
		st.Cluster = "new"
	case "shorter":
		st.Index = 5
	}
	return st
}

func TestElectionsAreCountedOnlyAsFarAsTheyAreProved(t *testing.T) {
	rules := ruletest.Open(t)
	const one, oneOrMore = "{AtLeast:1 AtMost:1}", "{AtLeast:1}"
	const logged = "a a 2, b a 2, b: candidate 4, b: leader 4, a: follower 4, a: found-leader 4 b, a b 4, b b 4"
	for _, c := range []struct{ name, events, want string }{
		{"no leader", "a - 1", "nil"},
		{"a new cluster", "a a 1, a - 2, a a 2", "{AtMost:0}"},
		{"the next term", "a a 2, b a 2, a - 0 down, b b 3", one},
		{"terms in between", "a a 2, b b 5", "{AtLeast:1 AtMost:3}"},
		{"the last leader is down", "a a 2, b b 3, b - 0 down", oneOrMore},
		{"it has stepped down", "a a 2, b b 3, b - 3", oneOrMore},
		{"a leader without an entry", "a a 2, b b 2, c b 2", oneOrMore},
		{"its entry follows", "a a 2, b a 2, b b 2, b b 3", one},
		{"it shows the term of another", "a a 2, b a 2, b b 3, b b 4", "{AtLeast:2 AtMost:2}"},
		{"it has kept that term for a while", "a a 2, b b 3, b b 3, b b 4", "Member:b Term:3"},
		{"a follower sees two leaders", "c a 2, c b 3, c a 4, a a 4", "{AtLeast:2 AtMost:2}"},
		{"an unknown leader may be that one", "a a 2, c - 3, c b 3", oneOrMore},
		{"a former leader again", "a a 2, b b 3, a a 3", "{AtLeast:2}"},
		{"a member is behind", "a a 4, b a 4, b a 3 shorter", "{AtMost:0}"},
		{"a restore", "a a 2, a a 2 restored", oneOrMore},
		{"a restore with a lower term", "a a 5, a a 2 restored, a a 3 restored", "{AtLeast:2}"},
		{"a leader with a shorter log", "a a 2, a a 3 shorter", oneOrMore},
		{"or a lower term", "a a 3, a a 2, a a 2, a a 4", oneOrMore},
		{"logs", logged, one},
		{"a gap in one", logged + ", a: gap", "AtMost:2"},
		{"in that of a spare", logged + ", c - 0 spare, c: gap", one},
		{"a member without a log", logged + ", c b 4", "AtMost:2"},
		{"a status without its line", logged + ", b b 6", "{AtLeast:2 AtMost:4}"},
		{"a line is late", "a a 2, a a 4, a: candidate 4, a: leader 4", one},
		{"too late", "a a 2, a a 4, a: pre-candidate 2, a: candidate 4, a: leader 4", "AtMost:2"},
		{"the first leader has a line", "a: leader 2, a a 2", "{AtMost:0}"},
		{"an earlier one has", "b: leader 2, a a 3", one},
		{"only a follower has one", "a b 2 learner, a: follower 4, a: found-leader 4 c, a c 4 learner", one},
		{"a follower keeps its leader", "a b 2, b: leader 4, a: follower 4, a b 4", one},
		{"a leader steps down", "a a 2, a: follower 2, a - 2, a - 0 down, a: started 2", "{AtMost:0}"},
	} {
		roles := ReadRoles(parseRuleRoles(c.events))
		text := ruletest.Show(roles.Elections, roles.Leaders)
		for _, name := range slices.Sorted(maps.Keys(roles.Members)) {
			text += "\n" + name + ":"
			for _, change := range roles.Members[name] {
				text += fmt.Sprintf(" %gs %s %d,", change.T, change.Role, change.Term)
			}
		}
		rules.Check(c.name, text, c.want)
	}

	r := newRuleRun(t, "elections == 2", "elections <= 2", "elections > 1", "elections <= 3", "elections == 0")
	rules.Check("no count", r.measured(), "!pass", "!fail")
	r.events = append(r.events, parseRuleRoles("a a 2, b b 5, c b 5")...)
	rules.Check("one to three", r.measured(), "== 2 is inconclusive", "<= 2 is inconclusive", "<= 3 is pass", "== 0 is fail")
	seen := []lab.Status{{Name: "a", Role: "none"}, {Name: "b", Role: "leader", Term: 6}, {Name: "c", Role: "follower", Term: 5}}
	r.at(3, lab.Event{Kind: lab.EventStep}, lab.Event{Kind: lab.EventDone, Statuses: seen})
	rep := r.at(4, lab.Event{Kind: lab.EventStatus, Host: "c", Status: newRuleStatus("c", "c", 5, "")}).judge()
	rules.Check("only certain terms are shown", ruletest.Show(rep.Members, rep.AtFailure), "Terms:[5]", "Role:leader}", "follower Term:5")
}
