package raftlines

import (
	"regexp"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
)

var (
	answeredRequest = regexp.MustCompile(`^(?P<member>[0-9a-f]+) ` +
		`\[logterm: (?P<logTerm>\d{1,19}), index: (?P<index>\d{1,19}), vote: (?P<vote>[0-9a-f]+)\] ` +
		`(?P<verb>cast|rejected|ignored) Msg(?P<pre>Pre)?Vote (?:for|from) (?P<peer>[0-9a-f]+) ` +
		`\[logterm: (?P<peerTerm>\d{1,19}), index: (?P<peerIndex>\d{1,19})\] ` +
		`at term (?P<term>\d+)(?:: lease is not expired \(remaining ticks: -?\d+\))?$`)
	gotVote     = regexp.MustCompile(`^([0-9a-f]+) received MsgVoteResp from ([0-9a-f]+) at term (\d+)$`)
	handedOver  = regexp.MustCompile(`^([0-9a-f]+) \[term (\d+)\] received MsgTimeoutNow from ([0-9a-f]+) and starts an election`)
	steppedDown = regexp.MustCompile(`^([0-9a-f]+) stepped down to follower since quorum is not active$`)
)

func parseVote(message string) (lab.RaftEvent, bool) {
	if m := answeredRequest.FindStringSubmatch(message); m != nil {
		return parseAnswer(m)
	}
	if m := gotVote.FindStringSubmatch(message); m != nil {
		return withTerm(lab.RaftEvent{Kind: lab.RaftGotVote, Member: m[1], Peer: m[2]}, m[3])
	}
	if m := handedOver.FindStringSubmatch(message); m != nil {
		return withTerm(lab.RaftEvent{Kind: lab.RaftHandedOver, Member: m[1], Peer: m[3]}, m[2])
	}
	if m := steppedDown.FindStringSubmatch(message); m != nil {
		return lab.RaftEvent{Kind: lab.RaftSteppedDown, Member: m[1]}, true
	}
	return lab.RaftEvent{}, false
}

// parseAnswer takes a match of answeredRequest.
func parseAnswer(match []string) (lab.RaftEvent, bool) {
	field := func(name string) string { return match[answeredRequest.SubexpIndex(name)] }
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(field(name), 10, 64) // 19 digits always fit.
		return n
	}
	event := lab.RaftEvent{
		Member:  field("member"),
		Peer:    field("peer"),
		PreVote: field("pre") != "",
		Log:     lab.LogPosition{Index: number("index"), Term: number("logTerm")},
		PeerLog: lab.LogPosition{Index: number("peerIndex"), Term: number("peerTerm")},
	}
	switch field("verb") {
	case "cast":
		event.Kind = lab.RaftVoted
	case "rejected":
		event.Kind = lab.RaftRejected
	case "ignored":
		event.Kind = lab.RaftIgnored
	}
	if field("vote") != "0" {
		event.VotedFor = field("vote")
	}
	return withTerm(event, field("term"))
}
