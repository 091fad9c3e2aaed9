package reports

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// GitLab keeps only the first of the tests that have one name.
func TestJUnitOfRepeatedRuns(t *testing.T) {
	for number, want := range map[string]string{"": `classname="etcdrill.local.kill"`, "2": `classname="etcdrill.local.kill.run-2"`} {
		var out strings.Builder
		r := &lab.Report{Driver: "local", Drill: "kill", Verdict: lab.Pass, Environment: map[string]string{Repetition: number}}
		if err := writeJUnit(&out, &saved{Report: r}); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("want %s: %v\n%s", want, err, out.String())
		}
	}
}
