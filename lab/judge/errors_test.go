package judge

import (
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestErrorsAreCountedByTheirCause(t *testing.T) {
	const unavailable = "rpc error: code = Unavailable desc = "
	var ops []lab.Op
	for i, message := range []string{
		unavailable + `connection error: desc = "transport: Error while dialing: dial tcp 127.0.0.1:2379: connect: connection refused"`,
		unavailable + `connection error: desc = "transport: Error while dialing: dial tcp 127.0.0.2:2379: connect: connection refused"`,
		unavailable + "etcdserver: mvcc: database space exceeded",
		unavailable + "closing",
		"no answer within 1s",
		"",
	} {
		ops = append(ops, lab.Op{Client: 1, Kind: lab.OpPut, Call: int64(i), Return: int64(i) + 1, Outcome: lab.Refused, Error: message})
	}
	got := newHistory(ops).countErrors(period{spans: []lab.Span{{End: 1}}})
	want := []lab.ErrorCount{
		{Text: "connection refused", Count: 2},
		{Text: "closing", Count: 1},
		{Text: "etcdserver: mvcc: database space exceeded", Count: 1},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
