package raftview

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// startCluster returns a record in which a leads b, c, d and e in term 2. Names are also IDs.
func startCluster() *Record {
	up := lab.Event{Kind: lab.EventUp}
	for name := range strings.FieldsSeq("a b c d e") {
		up.Statuses = append(up.Statuses, lab.Status{Name: name, ID: name, Up: true, Role: "follower", Leader: "a", Term: 2})
	}
	up.Statuses[0].Role = "leader"
	return Read([]lab.Event{up})
}

// cutLinks blocks directions such as "ab".
func cutLinks(owner, links string) lab.Event {
	e := lab.Event{T: 1, Kind: lab.EventCuts, Name: owner}
	for link := range strings.FieldsSeq(links) {
		e.Cuts = append(e.Cuts, [2]string{link[:1], link[1:]})
	}
	return e
}

func seeStatus(status lab.Status) lab.Event {
	return lab.Event{T: 1, Kind: lab.EventStatus, Host: status.Name, Status: &status}
}

func describeSides(r *Record) string {
	var sides []string
	for _, side := range r.Pictures(1)[0].Sides {
		sides = append(sides, fmt.Sprint(side.Count, " ", side.HasQuorum))
	}
	return strings.Join(sides, "; ")
}

func TestSidesCountTheVotesThatOneMemberCanGet(t *testing.T) {
	halves, bridge := cutLinks("halves", "ac ad ae bc bd be"), cutLinks("bridge", "ad ae bd be")
	learner := seeStatus(lab.Status{Name: "e", Up: true, Role: "learner"})
	for want, events := range map[string][]lab.Event{
		"2 of 5, needs 3 false; 3 of 5, needs 3 true":  {halves},
		"2 of 5, needs 3 false; 2 of 5, needs 3 false": {halves, seeStatus(lab.Status{Name: "e"})},
		"3 of 5, needs 3 true":                         {halves, bridge, cutLinks("halves", "")},
		"2 of 5, needs 3 false":                        {bridge, seeStatus(lab.Status{Name: "c"})},
		"5 of 5, needs 3 true":                         {bridge, seeStatus(lab.Status{Name: "a", ID: "a", Up: true, Role: "none"})},
		"3 of 3, needs 2 true":                         {seeStatus(lab.Status{Name: "d", Absent: true}), learner},
	} {
		r := startCluster()
		for _, e := range events {
			r.Add(e)
		}
		if got := describeSides(r); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLimitedRecordKeepsWhatIsStillInForce(t *testing.T) {
	r := startCluster()
	r.Limit = 40
	r.Add(cutLinks("old", "ab ac ad ae"))
	want := describeSides(r)
	for i := range uint64(500) {
		r.Add(cutLinks(fmt.Sprint(i), "bc bd be"))
		r.Add(cutLinks(fmt.Sprint(i), ""))
		r.Add(lab.Event{Kind: lab.EventLogs, Logs: []lab.LogTail{{Member: "a", Spans: []lab.LogSpan{{First: 1, Last: i + 1}}}}})
	}
	if got := describeSides(r); got != want || len(r.events) > r.Limit || len(r.logs) > r.Limit {
		t.Errorf("%s with %d events and %d samples, want %s", got, len(r.events), len(r.logs), want)
	}
	if tables := r.LogTables(5); tables[0].Rows[0].Index != "1" || tables[len(tables)-1].Rows[0].Index != "1–500" {
		t.Errorf("the first or the last table is missing: %v", tables)
	}
}

func TestLogsLineUpByIndex(t *testing.T) {
	load := func(last uint64) lab.LogSpan { return lab.LogSpan{First: 1, Last: last, Term: 2, Request: "load"} }
	noOp := lab.LogSpan{First: 6, Last: 6, Term: 3, Request: "no-op", Replaced: "load"}
	r := Read([]lab.Event{{Kind: lab.EventLogs, Logs: []lab.LogTail{
		{Member: "deposed", Spans: []lab.LogSpan{load(9)}, Commit: 4, Applied: 4},
		{Member: "leader", Spans: []lab.LogSpan{load(5), noOp}, Commit: 6, Applied: 5},
		{Member: "behind", Spans: []lab.LogSpan{load(2)}, Commit: 2, Applied: 2},
		{Member: "unread", Error: "no route"},
	}}})
	const want = "[{1–5 [{2 load applied [5 only stored]} {2 load applied []} {2 load applied [ends at 2]} {0 ?  []}]} " +
		"{6–9 [{2 load stored []} {3 no-op committed [ends at 6 replaced load]} {0   []} {0 ?  []}]}]"
	if got := fmt.Sprint(r.LogTables(1)[0].Rows); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestElectionsSayWhoRefusedAndWhy(t *testing.T) {
	older, newer := lab.LogPosition{Index: 7, Term: 2}, lab.LogPosition{Index: 9, Term: 2}
	r := startCluster()
	for i, l := range []lab.RaftEvent{
		{Member: "c", Kind: lab.RaftPreCandidate, Term: 2},
		{Member: "b", Kind: lab.RaftIgnored, Term: 2, Peer: "c", PreVote: true},
		{Member: "c", Kind: lab.RaftPreCandidate, Term: 2},
		{Member: "c", Kind: lab.RaftFoundLeader, Term: 2, Leader: "a"},
		{Member: "a", Kind: lab.RaftVoted, Term: 3, Peer: "b"}, // Its output was read before that of b.
		{Member: "b", Kind: lab.RaftCandidate, Term: 3},
		{Member: "b", Kind: lab.RaftGotVote, Term: 3, Peer: "b"},
		{Member: "b", Kind: lab.RaftGotVote, Term: 3, Peer: "a"},
		{Member: "b", Kind: lab.RaftGotVote, Term: 3, Peer: "c"},
		{Member: "b", Kind: lab.RaftLeader, Term: 3},
		{Member: "c", Kind: lab.RaftVoted, Term: 3, Peer: "b"},
		{Member: "d", Kind: lab.RaftRejected, Term: 3, Peer: "b", Log: newer, PeerLog: older},
		{Member: "e", Kind: lab.RaftRejected, Term: 3, Peer: "b", Log: older, PeerLog: older, VotedFor: "d"},
	} {
		r.Add(lab.Event{T: float64(i) / 2, Kind: lab.EventVote, Host: l.Member, Raft: &l})
	}
	const want = `No election: c found the leader, a, again
c timed out without a leader, and asked for pre-votes (2 times in 1.00s).
b ignored c, still counting on the leader of term 2.
c heard from a, the leader of term 2, and followed it.
Election: b won term 3
b timed out without a leader, began term 3 and asked for votes.
a and c voted for b in term 3.
d refused b the vote, because b's log is older: it ends at index 7, not 9.
e refused b the vote, having voted for d in term 3.
b became the leader of term 3, elected by a, b and c.
`
	got := ""
	for _, election := range r.Elections() {
		got += election.Title() + "\n"
		for _, sentence := range election.Story {
			got += sentence.String() + "\n"
		}
	}
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAnElectionWithoutLinesIsCountedButNotInvented(t *testing.T) {
	r := startCluster()
	r.Add(seeStatus(lab.Status{Name: "b", ID: "b", Up: true, Role: "leader", Term: 3}))
	if told := r.Elections(); len(told) > 0 || r.CountUntold(told) != 1 {
		t.Errorf("%d told, %d untold", len(told), r.CountUntold(told))
	}
}

func TestASplitVoteIsCalledThat(t *testing.T) {
	r := startCluster()
	for i, l := range []lab.RaftEvent{
		{Member: "b", Kind: lab.RaftPreCandidate, Term: 2},
		{Member: "b", Kind: lab.RaftCandidate, Term: 3},
		{Member: "c", Kind: lab.RaftCandidate, Term: 3},
		{Member: "c", Kind: lab.RaftRejected, Term: 3, Peer: "b", VotedFor: "c"},
		{Member: "b", Kind: lab.RaftPreCandidate, Term: 3},
	} {
		r.Add(lab.Event{T: float64(i) / 2, Kind: lab.EventVote, Host: l.Member, Raft: &l})
	}
	const want = "b timed out after a split vote between b and c in term 3, and asked for pre-votes."
	if story := r.Elections()[0].Story; story[len(story)-1].String() != want {
		t.Errorf("got %v, want it to end with %q", story, want)
	}
}

func TestOnlyASideWhoseLeaderCanCommitHasOne(t *testing.T) {
	ahead := func(name string) lab.Event {
		return seeStatus(lab.Status{Name: name, ID: name, Up: true, Role: "follower", Leader: "e", Term: 3})
	}
	elected := seeStatus(lab.Status{Name: "e", ID: "e", Up: true, Role: "leader", Term: 3})
	for name, c := range map[string]struct {
		events []lab.Event
		want   string
	}{
		"all is well":                {nil, "a"},
		"the leader is down":         {[]lab.Event{seeStatus(lab.Status{Name: "a"})}, ""},
		"the leader is in a corner":  {[]lab.Event{cutLinks("corner", "ac ad ae")}, ""},
		"the leader has been beaten": {[]lab.Event{elected, ahead("c"), ahead("d"), cutLinks("e", "ea eb ec ed")}, ""},
	} {
		r := startCluster()
		for _, e := range c.events {
			r.Add(e)
		}
		if side := r.Pictures(1)[0].Sides[0]; side.Leader != c.want || !side.HasQuorum {
			t.Errorf("%s: got %+v, want a majority that is led by %q", name, side, c.want)
		}
	}
}

func TestATermBelowThatOfTheLogIsNotShown(t *testing.T) {
	r := startCluster()
	for term := range uint64(2) {
		spans := []lab.LogSpan{{First: 1, Last: 1, Term: 2 + term}}
		r.Add(lab.Event{T: 1, Kind: lab.EventLogs, Logs: []lab.LogTail{{Member: "b", Spans: spans}}})
	}
	if members := r.Pictures(1)[0].Members(); members[0].Term != 2 || members[1].Term != 0 {
		t.Errorf("got %+v", members)
	}
}

func TestAMemberWithoutALinkToTheLeaderIsNotLed(t *testing.T) {
	r := startCluster()
	r.Add(cutLinks("one", "ab"))
	if members := r.Pictures(1)[0].Members(); members[1].IsLed || !members[2].IsLed {
		t.Errorf("got %+v", members)
	}
}
