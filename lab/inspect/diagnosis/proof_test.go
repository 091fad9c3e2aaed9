package diagnosis

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab/inspect/health"
)

func TestOnlyProofsMakeAClusterHealthy(t *testing.T) {
	proved := health.Proof{Result: health.Proved, Detail: "seen"}
	refuted, login := health.Proof{Result: health.Refuted}, health.Proof{Result: health.NeedsLogin}
	syncs := func(count int, mean time.Duration) []health.Syncs {
		return []health.Syncs{{Member: "m2", Count: count, Mean: mean}}
	}
	for want, r := range map[string]health.Report{
		"complete":   {Commits: proved, Agreement: proved, Syncs: syncs(1, 200*time.Millisecond)},
		"incomplete": {Commits: proved, Agreement: login},
		"unknown can't tell whether etcd accepts": {},
		"unknown can't tell whether the members":  {Commits: proved},
		"now the members disagree":                {Commits: proved, Agreement: refuted},
		"now etcd has a leader, but writes fail":  {Commits: refuted},
		"now m2: its disk is slow":                {Commits: refuted, Syncs: syncs(1, 8*time.Second)},
		"soon m2: its disk is slow":               {Commits: proved, Agreement: proved, Syncs: syncs(9, 200*time.Millisecond)},
	} {
		var e Evidence
		got := "incomplete"
		switch findings := e.add(r); {
		case len(findings) > 0:
			got = fmt.Sprint(findings[0].Urgency, " ", findings[0].Headline())
		case e.IsComplete():
			got = "complete"
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%+v: %s, want %s", r, got, want)
		}
	}
}
