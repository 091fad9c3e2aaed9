package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

func TestAnEmptyMemberIsNotSaidToHaveItsData(t *testing.T) {
	for revision, want := range map[int64]string{1: "never held a key", 2: "still has its data"} {
		p := newRuleCluster("current")
		p.Records[0].Stored.Revision = revision
		d, err := p.Restore(plan.RestoreRequest{})
		if err != nil || !strings.Contains(fmt.Sprint(d.Refusal), want) {
			t.Errorf("revision %d: got %v and %v, want %q", revision, d.Refusal, err, want)
		}
	}
}
