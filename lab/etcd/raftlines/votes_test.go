package raftlines

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// drawVote returns a member's part in an election, and the message in which raft logs it.
func drawVote(r *rand.Rand) (lab.RaftEvent, string) {
	e := lab.RaftEvent{Member: fmt.Sprintf("%x", r.Uint64()), Peer: fmt.Sprintf("%x", r.Uint64()), Term: r.Uint64()}
	verb, reason := "cast MsgVote for", ""
	switch r.IntN(6) {
	case 0:
		return lab.RaftEvent{Kind: lab.RaftSteppedDown, Member: e.Member}, e.Member + " stepped down to follower since quorum is not active"
	case 1:
		e.Kind = lab.RaftGotVote
		return e, fmt.Sprintf("%s received MsgVoteResp from %s at term %d", e.Member, e.Peer, e.Term)
	case 2:
		e.Kind = lab.RaftHandedOver
		return e, fmt.Sprintf("%s [term %d] received MsgTimeoutNow from %s and starts an election to get leadership.", e.Member, e.Term, e.Peer)
	case 3:
		e.Kind, verb = lab.RaftRejected, "rejected MsgVote from"
	case 4:
		e.Kind, verb, reason = lab.RaftIgnored, "ignored MsgVote from", ": lease is not expired (remaining ticks: 7)"
	default:
		e.Kind = lab.RaftVoted
	}
	if e.PreVote = r.IntN(2) == 0; e.PreVote {
		verb = strings.Replace(verb, "Vote", "PreVote", 1)
	}
	vote := r.IntN(3) * 0xabc
	if vote > 0 {
		e.VotedFor = fmt.Sprintf("%x", vote)
	}
	e.Log = lab.LogPosition{Index: r.Uint64N(1e18), Term: r.Uint64N(99)}
	e.PeerLog = lab.LogPosition{Index: r.Uint64N(1e18), Term: r.Uint64N(99)}
	return e, fmt.Sprintf("%s [logterm: %d, index: %d, vote: %x] %s %s [logterm: %d, index: %d] at term %d%s",
		e.Member, e.Log.Term, e.Log.Index, vote, verb, e.Peer, e.PeerLog.Term, e.PeerLog.Index, e.Term, reason)
}

func TestParseFindsVotesButNoQuotesOfThem(t *testing.T) {
	r := newRandom(t)
	for range 500 {
		event, message := drawVote(r)
		line, at := drawFormat(r, message)
		if event.Kind == lab.RaftSteppedDown {
			line = strings.NewReplacer("info", "warn", "INFO", "WARN").Replace(line)
		}
		quoted, _ := drawFormat(r, "key "+message)
		rejection, _ := drawFormat(r, "a received MsgVoteResp rejection from b at term 3")
		got := Parse([]byte(quoted + "\n" + line + "\n" + rejection + "\n"))
		if want := []Line{{RaftEvent: event, Time: at, IsVote: true}}; !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v of %s", got, want, line)
		}
	}
}
