package raftlines

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func newRandom(t *testing.T) *rand.Rand {
	seed := testenv.Seed()
	t.Logf("ETCDRILL_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// drawEvent returns an event and the message in which raft logs it.
func drawEvent(r *rand.Rand) (lab.RaftEvent, string) {
	drawID := func() string { return fmt.Sprintf("%x", r.Uint64()>>r.IntN(60)) }
	e := lab.RaftEvent{Member: drawID(), Term: r.Uint64() >> r.IntN(65)}
	switch r.IntN(6) {
	case 0:
		e.Kind, e.Leader = lab.RaftFoundLeader, drawID()
		return e, fmt.Sprintf("raft.node: %s elected leader %s at term %d", e.Member, e.Leader, e.Term)
	case 1:
		e.Kind, e.Leader = lab.RaftFoundLeader, drawID()
		return e, fmt.Sprintf("raft.node: %s changed leader from %s to %s at term %d", e.Member, drawID(), e.Leader, e.Term)
	case 2:
		e.Kind = lab.RaftLostLeader
		return e, fmt.Sprintf("raft.node: %s lost leader %s at term %d", e.Member, drawID(), e.Term)
	case 3:
		e.Kind = lab.RaftStarted
		return e, fmt.Sprintf("newRaft %s [peers: [a,b], term: %d, commit: 9, applied: 0, lastindex: 9, lastterm: 1]", e.Member, e.Term)
	}
	e.Kind = []lab.RaftKind{lab.RaftFollower, lab.RaftPreCandidate, lab.RaftCandidate, lab.RaftLeader}[r.IntN(4)]
	return e, fmt.Sprintf("%s became %s at term %d", e.Member, e.Kind, e.Term)
}

const zapTime = "2006-01-02T15:04:05.000000Z0700"

func formatJSON(at time.Time, message string) string {
	return fmt.Sprintf(`{"level":"info","ts":%q,"logger":"raft","caller":"v3@v3.7.0/raft.go:970","msg":%q}`, at.Format(zapTime), message)
}

// drawFormat returns a line in one of etcd's formats, and the time that it conveys.
func drawFormat(r *rand.Rand, message string) (string, time.Time) {
	at := time.UnixMicro(r.Int64N(4e15)).In(time.FixedZone("", (r.IntN(9)-4)*5400))
	switch r.IntN(4) {
	case 0:
		return at.Format(zapTime) + "\tinfo\traft\tetcdserver/zap_raft.go:77\t" + message, at.UTC()
	case 1:
		return "raft" + at.Format("2006/01/02 15:04:05") + " INFO: " + message, time.Time{}
	}
	return formatJSON(at, message), at.UTC()
}

// drawNoise returns a line that contains a raft message without being one.
func drawNoise(r *rand.Rand) string {
	_, message := drawEvent(r)
	whole := formatJSON(time.Unix(0, 0), message)
	return []string{
		fmt.Sprintf(`{"level":"warn","msg":"apply request took too long","request":%q}`, whole),
		"2026-01-02 10:00:00.000000 W | etcdserver: request key: " + message,
		formatJSON(time.Unix(0, 0), "key "+message),
		formatJSON(time.Unix(0, 0), "a became leader at term 99999999999999999999"),
		whole[1+r.IntN(len(whole)):],
		whole[:r.IntN(len(whole))],
	}[r.IntN(6)]
}

func TestParseFindsExactlyTheCompleteRaftLines(t *testing.T) {
	r := newRandom(t)
	for range 300 {
		var log string
		var want []Line
		for range r.IntN(10) {
			event, message := drawEvent(r)
			line, at := drawFormat(r, message)
			log += drawNoise(r) + "\n" + "\x00\x00"[r.IntN(3):] + line + "\r\n"[r.IntN(2):]
			want = append(want, Line{RaftEvent: event, Time: at})
		}
		unfinished, _ := drawFormat(r, "a became leader at term 12")
		log += unfinished[:len(unfinished)-r.IntN(3)]
		if got := Parse([]byte(log)); !slices.Equal(got, want) {
			t.Fatalf("got  %v\nwant %v\nin:\n%s", got, want, log)
		}
	}
}
