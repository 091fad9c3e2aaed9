package judge

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestOnlyALaterDeletionExcusesAMissingWrite(t *testing.T) {
	for name, c := range map[string]struct {
		call, answer, revision int64
		lost                   int
	}{
		"afterwards":                      {call: 50, answer: 60, revision: 6},
		"meanwhile, at a higher revision": {call: 25, answer: 35, revision: 6},
		"meanwhile, at a lower revision":  {call: 25, answer: 45, revision: 4, lost: 1},
		"meanwhile, at the same revision": {call: 25, answer: 45, revision: 5, lost: 1},
		"before":                          {call: 10, answer: 20, revision: 4, lost: 1},
		"before, at an unknown revision":  {call: 10, answer: 20, lost: 1},
	} {
		losses := Lost(NewRecord([]lab.Op{
			{Client: 1, Kind: "put", Key: "k", Value: "c1.1", Call: 30, Return: 40, Outcome: "ok", Revision: 5},
			{Client: 2, Kind: "delete", Key: "k", Call: c.call, Return: c.answer, Outcome: "ok", Revision: c.revision},
			{Kind: "final", Call: 70, Return: 80, Outcome: "ok", Revision: 9},
		}))
		if !losses.Looked || losses.Count != c.lost {
			t.Errorf("deleted %s: %d writes are lost, want %d", name, losses.Count, c.lost)
		}
	}
}
