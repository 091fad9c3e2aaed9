// Package triage decides whether a failed test or drill may run again.
//
// Tests run on small, shared machines, where a time limit is sometimes missed through no fault of
// the code. Only that gets another try. Everything else is a wrong result, including failures that
// this package doesn't recognize: a fault that shows in half of all runs must not be retried away.
package triage

import (
	"regexp"
	"strings"
)

// Kind is how a test or a drill ended. A higher kind decides over a lower one.
type Kind int

const (
	Good    Kind = iota // it ended as it must
	Unlucky             // a drill's damage depends on a race, which went the other way
	Late                // a time limit was missed, and nothing else is wrong
	Wrong               // never run again
)

func (k Kind) String() string {
	return [...]string{"as expected", "the damage did not show", "missed a time limit", "wrong result"}[k]
}

// MayRepeat tells whether another try is allowed.
func (k Kind) MayRepeat() bool { return k == Unlucky || k == Late }

// Outcome is a kind with its evidence.
type Outcome struct {
	Kind Kind
	Why  string
}

// String is the message for a test to fail with. JudgeMessage gets the kind back from it.
func (o Outcome) String() string { return "[" + o.Kind.String() + "] " + o.Why }

// Worse returns the outcome that decides, the first of equals.
func Worse(a, b Outcome) Outcome {
	if b.Kind > a.Kind {
		return b
	}
	return a
}

const (
	// SeedVariable is the environment variable from which tests take their seed.
	SeedVariable = "ETCDRILL_SEED"
	// RepeatAttribute is the key of testing.T.Attr with which a test says that it repeated a drill.
	RepeatAttribute = "repeated"
)

// A failed test leaves nothing but text, so these patterns are all there is to go by. The tests of
// this package compare them with messages that the product really makes.
var (
	crash = regexp.MustCompile(`(?m)WARNING: DATA RACE|race detected during execution|^\s*(panic|fatal error): .*|panic in \w+ .*`)

	harm = regexp.MustCompile(`data of the members: want equal` +
		`|\S+ through [\w, -]+: want ("|nothing|version)` + // check value
		`|\b(lost|undone|resurrected) (==|<=?) \d+: measured|\b(linearizable|revisions|watch): measured` +
		`|acknowledged, [1-9][\d,]* lost|"lost_writes": ?[1-9]|"linearizable": ?"no"`)

	late = regexp.MustCompile(`(?i)deadline ?exceeded|timed out|(i/o|handshake) timeout|timeout (exceeded|reached|awaiting)` +
		`|signal: killed` + // by exec.CommandContext
		`|(^|[^-])within (\d|the deadline)|waiting for .*: |\bin time\b|too (slow|late)|took too long` +
		`|no answer|not answer|no member answers|can't be compared now` +
		`|\b(outage|latency|elections)\S* [<=]+ \S+( is inconclusive:|: measured)` +
		// Raft has time limits too: a member that gets no CPU misses heartbeats, and there is an election.
		`|etcdserver: (leader changed|no leader|not leader|too many requests|unhealthy cluster)|raft proposal dropped` +
		`|knows no leader|follows \S+, another member`)

	// wanted is what a test expected, as opposed to what happened.
	wanted = regexp.MustCompile(`\bwant (no answer|[^,:\n"]*"[^"\n]*")`)
)

// FindCrash returns the line that reports a panic or a data race, or "" if there is none.
func FindCrash(text string) string { return crash.FindString(text) }

// ShowsHarm tells whether a text reports a crash, lost writes, a history that can't be, or members
// that differ.
func ShowsHarm(text string) bool { return crash.MatchString(text) || harm.MatchString(text) }

// JudgeMessage judges one message with which a test or a step failed.
func JudgeMessage(text string) Outcome {
	for _, k := range []Kind{Unlucky, Late, Wrong} {
		if why, ok := strings.CutPrefix(text, Outcome{Kind: k}.String()); ok {
			return Outcome{k, why}
		}
	}
	if !ShowsHarm(text) && late.MatchString(wanted.ReplaceAllString(text, "")) {
		return Outcome{Late, text}
	}
	return Outcome{Wrong, text}
}
