package judge

import (
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

func TestPassSaysWhichLimitsSlowHasRaised(t *testing.T) {
	for slow, want := range map[int]string{1: "",
		2: ". --slow 2 made all time limits and a lab's elections 2 times as long: outage < 10s instead of 5s"} {
		d := &lab.Drill{Cluster: lab.Spec{Election: time.Second}, Expect: []lab.Expect{{Term: "outage", Op: "<", Value: 5}}}
		if err := drill.SlowDown(d, slow); err != nil {
			t.Fatal(err)
		}
		rep := &lab.Report{Verdict: lab.Pass, Environment: map[string]string{}}
		if noteRaisedLimits(rep, d); rep.Reason != want {
			t.Errorf("%q, want %q", rep.Reason, want)
		}
	}
}

func TestAdvisedExpectationAllowsWhatWasMeasured(t *testing.T) {
	for _, text := range []string{"undone == 0", "lost == 0"} {
		failed := lab.ExpectReport{Text: text, Measurement: exactly(1200), Verdict: lab.Fail}
		failed.Measurement.Term = strings.Fields(text)[0]
		if origin := ExplainOrigin(failed); origin != "" {
			t.Errorf("the author wrote it, but: %s", origin)
		}
		failed.Standard = true
		advised, err := drill.ParseExpect(strings.Split(ExplainOrigin(failed), "`")[1])
		if err != nil || !advised.Met(1200) || !strings.HasPrefix(text, advised.Term) {
			t.Errorf("%s: %+v, %v", text, advised, err)
		}
	}
}
