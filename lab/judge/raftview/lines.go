package raftview

import (
	"cmp"
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// By this many seconds an answer may be dated away from its request: by the hosts' clocks, or for want of a timestamp.
const (
	clockTolerance = 0.1
	readTolerance  = 6
)

// line is a line of a member's output, with names in place of IDs.
type line struct {
	lab.RaftEvent
	at float64
}

func (l line) isAnswer() bool {
	return l.Kind == lab.RaftVoted || l.Kind == lab.RaftRejected || l.Kind == lab.RaftIgnored
}

// listLines returns the lines of all members in order, each answer after its request.
func (r *Record) listLines() []line {
	names := map[string]string{}
	for _, e := range r.events {
		if e.Status != nil && e.Status.ID != "" {
			names[e.Status.ID] = e.Host
		} else if e.Raft != nil {
			names[e.Raft.Member] = e.Host
		}
	}

	var lines, answers []line
	latest := map[string]float64{}
	requests := map[request][]float64{}
	for _, e := range r.events {
		if e.Raft == nil {
			continue
		}
		latest[e.Host] = max(latest[e.Host], judge.DateLine(e)) // The order of one member's lines is certain.
		l := line{RaftEvent: *e.Raft, at: latest[e.Host]}
		l.Member = e.Host
		for _, id := range []*string{&l.Peer, &l.Leader, &l.VotedFor} {
			*id = cmp.Or(names[*id], *id)
		}
		if l.isAnswer() {
			answers = append(answers, l)
			continue
		}
		lines = append(lines, l)
		if l.Kind == lab.RaftPreCandidate || l.Kind == lab.RaftCandidate {
			key := request{candidate: l.Member, preVote: l.Kind == lab.RaftPreCandidate}
			requests[key] = append(requests[key], l.at)
		}
	}
	for _, answer := range answers {
		answer.at = dateAnswer(answer, requests[request{candidate: answer.Peer, preVote: answer.PreVote}])
		lines = append(lines, answer)
	}
	slices.SortStableFunc(lines, func(a, b line) int { return cmp.Compare(a.at, b.at) })
	return lines
}

// request is the kind of vote for which a member has asked.
type request struct {
	candidate string
	preVote   bool
}

// dateAnswer moves an answer to the nearest request, if it has no timestamp or one from just before that.
func dateAnswer(answer line, requests []float64) float64 {
	next, _ := slices.BinarySearch(requests, answer.at)
	nearest := math.Inf(1)
	for _, at := range requests[max(0, next-1):min(len(requests), next+1)] {
		if math.Abs(at-answer.at) < math.Abs(nearest-answer.at) {
			nearest = at
		}
	}
	switch distance := math.Abs(nearest - answer.at); {
	case answer.Logged.IsZero() && distance < readTolerance:
		return nearest
	case distance < clockTolerance:
		return max(nearest, answer.at)
	}
	return answer.at
}
