package vary

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestNamesAsPeopleTypeThem(t *testing.T) {
	for name, want := range map[string]string{
		"members":               "cluster.members",
		"Cluster.Election":      "cluster.election",
		"min_rate":              "load.min-rate",
		"SIZE":                  "var.SIZE",
		"size":                  "load.size",
		"pause":                 "var.PAUSE",
		"Driver":                "driver",
		"control-planes":        "cluster.kubernetes.control-planes",
		"etcd-of.m1":            "cluster.etcd-of.m1",
		"--election-timeout":    "cluster.flags.election-timeout",
		"ETCD_ELECTION_TIMEOUT": "cluster.flags.election-timeout",
		"flags.snapshot-count":  "cluster.flags.snapshot-count",
	} {
		axes, err := Parse([]string{name + " = 1, 2\r"}, []string{"SIZE", "PAUSE"})
		if err != nil || axes[0].Target() != want || !slices.Equal(axes[0].Values, []string{"1", "2"}) {
			t.Errorf("%s: got %+v, %v, want %s", name, axes, err, want)
		}
	}
}

func TestQuotedValuesAreReadBack(t *testing.T) {
	const letters = "ab,\"= \n"
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		var want, quoted []string
		for _, value := range []string{"x", "y", "z"} {
			for range random.IntN(6) {
				value += string(letters[random.IntN(len(letters))])
			}
			want = append(want, strings.TrimSpace(value))
			quoted = append(quoted, quoteValue(value))
		}
		if got, err := splitValues(strings.Join(quoted, ",")); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %q, %v, want %q", got, err, want)
		}
	}
}
