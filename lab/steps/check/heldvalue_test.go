package check_test

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/steps/check"
)

//test:needs labs
func TestAValueMustHoldBetweenTheCalls(t *testing.T) {
	b := up(t, 1, 0, nil)
	const other = "another key"
	for name, c := range map[string]struct {
		is       string   // It is empty for a key that must be absent.
		between  []string // These values are written, and an empty one deletes the key.
		compacts bool
		want     lab.Verdict
	}{
		"untouched":              {is: "A", compacts: true, want: lab.Pass},
		"written again":          {is: "A", between: []string{"A"}, want: lab.Pass},
		"another value":          {is: "A", between: []string{"B", "A"}, want: lab.Fail},
		"deleted":                {is: "A", between: []string{"", "A"}, want: lab.Fail},
		"never there":            {want: lab.Pass},
		"briefly there":          {between: []string{"B", ""}, want: lab.Fail},
		"its history is removed": {between: []string{"B", ""}, compacts: true, want: lab.Inconclusive},
	} {
		write := func(key, value string) int64 {
			op := clientv3.OpPut(key, value)
			if value == "" {
				op = clientv3.OpDelete(key)
			}
			response, err := b.cli.Txn(t.Context()).Then(op).Commit()
			testenv.Must(t, err)
			return response.Header.Revision
		}
		value := &check.Value{Key: name, Is: c.is, Absent: c.is == ""}
		observe := func() lab.Observation {
			b.Observation = &lab.Observation{}
			testenv.Must(t, value.Holds(t.Context(), b.Env))
			return *b.Observation
		}

		write(name, c.is)
		first := observe()
		for _, brief := range c.between {
			write(name, brief)
		}
		if revision := write(other, name); c.compacts {
			_, err := b.cli.Compact(t.Context(), revision)
			testenv.Must(t, err)
		}
		if err := value.HeldBetween(t.Context(), b.Env, first, observe()); lab.VerdictOf(err) != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}
