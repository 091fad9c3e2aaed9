package drills

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

func TestARehearsalOfOtherStepsHasNoTotal(t *testing.T) {
	steps := []operation.StepTime{{Step: "stop m1", Seconds: 1}, {Step: "start m4", Seconds: 2}}
	for rehearsed, want := range map[string]string{"start m4": "all 3.0s 12.0s", "start m5": "all 3.0s -"} {
		var table strings.Builder
		WriteStepTimes(&table, steps, []operation.StepTime{{Step: "stop m1", Seconds: 4}, {Step: rehearsed, Seconds: 8}})
		if words := strings.Join(strings.Fields(table.String()), " "); !strings.HasSuffix(words, want) {
			t.Errorf("after a rehearsal with %q: %s", rehearsed, &table)
		}
	}
}
