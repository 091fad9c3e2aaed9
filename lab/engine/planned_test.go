package engine_test

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/drill"
)

// planSlowed returns the plan of a drill under --slow.
func planSlowed(t *testing.T, cluster, steps string, slow int) string {
	t.Helper()
	d, err := parseAt("d.yaml", "cluster: {"+cluster+"}\nsteps: ["+steps+"]")
	if err == nil {
		err = drill.SlowDown(d, slow)
	}
	if err != nil {
		t.Fatal(err)
	}
	var plan strings.Builder
	drill.Plan(&plan, d, "local", nil)
	return plan.String()
}

func TestSlowKeepsRatiosToTheElectionTimeout(t *testing.T) {
	for _, c := range []struct{ cluster, steps, want string }{
		{steps: "{break: slow, delay: 100ms, jitter: 10ms, for: 1s}", want: "delay 400ms, jitter 40ms, for 4s"},
		{steps: "{repeat: 2, steps: [{break: slow-disk, delay: 1s}]}", want: "delay 4s"},
		{steps: "{break: throttle, rate: 64KiB}", want: "rate 16KiB"},
		{steps: "{break: throttle, rate: 8KiB}", want: "rate 4KiB"},
		{steps: "{break: clock-step, by: 20s}", want: "by 20s"},
		{steps: "{do: lease, name: a, ttl: 2s}", want: "ttl 8s"},
		{steps: "{check: lease, name: a, at-least: 1s, at-most: 2s}", want: "at-least 4s, at-most 8s"},
		{steps: "{do: reconfigure, member: m1, set: {ETCD_ELECTION_TIMEOUT: 20000}}", want: "election-timeout=40000"},
		{cluster: "flags: {election-timeout: 2000}", steps: "{check: quorum}", want: "election 8s"},
		{cluster: "flags: {election-timeout: 2000}", steps: "{check: quorum}", want: "election-timeout=8000"},
		{cluster: "flags: {corrupt-check-time: 1s}", steps: "{check: quorum}", want: "corrupt-check-time=4s"},
		{cluster: "election: 20s", steps: "{break: slow-disk, delay: 1s, for: 1s, within: 1s}", want: "delay 2s, for 2s, within 4s"},
		{cluster: "adopt: {name: prod}", steps: "{break: slow-disk, delay: 1s}", want: "delay 1s"},
	} {
		if plan := planSlowed(t, c.cluster, c.steps, 4); !strings.Contains(plan, c.want) {
			t.Errorf("the plan lacks %q:\n%s", c.want, plan)
		}
	}
}

func TestEndFollowsSuccessfulResizes(t *testing.T) {
	for steps, want := range map[string]string{
		"{do: grow, to: 5}":                                  "5",
		"{do: grow, to: 5}, {do: shrink, to: 2}":             "2",
		"{do: grow, to: 9, refused: join}":                   "3",
		"{do: grow, to: 5, cut: 2}, {do: resume}":            "5",
		"{do: grow, to: 5, cut: 2}, {do: rollback}":          "3",
		"{do: grow, to: 4}, {do: member-remove, member: m4}": "4 or 3",
		"{do: member-remove, member: m3}":                    "3",
	} {
		if plan := planSlowed(t, "spares: 2", steps, 1); !strings.Contains(plan, "then "+want+" voters") {
			t.Errorf("the plan should end with %s voters:\n%s", want, plan)
		}
	}
}
