package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

const mib = 1 << 20

func TestCronDefragmentsOnlyWhereThatIsWorthwhile(t *testing.T) {
	for name, c := range map[string]struct {
		space survey.Space
		isDue bool
	}{
		"a third is free":                {space: survey.Space{Size: 300 * mib, Used: 200 * mib, Quota: 2048 * mib}, isDue: true},
		"less is free":                   {space: survey.Space{Size: 300 * mib, Used: 201 * mib, Quota: 2048 * mib}},
		"a small file":                   {space: survey.Space{Size: 8 * mib, Used: mib, Quota: 2048 * mib}},
		"near the quota":                 {space: survey.Space{Size: 800 * mib, Used: 750 * mib, Quota: 1000 * mib}, isDue: true},
		"near the quota, but it is used": {space: survey.Space{Size: 800 * mib, Used: 751 * mib, Quota: 1000 * mib}},
		"not yet near the quota":         {space: survey.Space{Size: 799 * mib, Used: 700 * mib, Quota: 1000 * mib}},
		"it may be near the quota":       {space: survey.Space{Size: 800 * mib, Used: 700 * mib, NoQuota: "no metrics"}, isDue: true},
	} {
		cluster := newRuleCluster("up")
		cluster.m1.Space = c.space
		d, err := cluster.Defragment(plan.DefragRequest{Members: []string{"m1"}, Gain: mib, OnlyIfWorthwhile: true})
		if err != nil || d.Omissions.Err() != nil || (len(d.Order) > 0) != c.isDue {
			t.Errorf("%s: got %+v, %v", name, d, err)
		}
	}
}

func TestAMemberThatIsLeftOutSetsTheVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		states, order, says string
		force               bool
		verdict             lab.Verdict
	}{
		"all are up":            {states: "up, up, up", order: "m2 m3 m1", verdict: lab.Pass},
		"two members":           {states: "up, up", verdict: lab.Fail, says: "--member m2 --force"},
		"two members, by force": {states: "up, up", force: true, order: "m2 m1", verdict: lab.Pass},
		"one of three is down":  {states: "up, up, current", verdict: lab.Fail, says: "Bring back"},
		"one of five is down":   {states: "up, up, up, up, current", order: "m2 m3 m4 m1", verdict: lab.Error, says: "m5 was not"},
		"a learner":             {states: "up, up learner", order: "m1", verdict: lab.Fail, says: "is a learner"},
		"one has never started": {states: "up, up, up, none unstarted", order: "m2 m3 m1", force: true, verdict: lab.Pass},
	} {
		cluster := newRuleCluster(c.states)
		for _, r := range cluster.Records {
			r.Space = survey.Space{Size: 100 * mib, Used: mib}
		}
		d, err := cluster.Defragment(plan.DefragRequest{Members: cluster.Records.Names(), Force: c.force})
		omitted := d.Omissions.Err()
		if err != nil || !slices.Equal(d.Order, strings.Fields(c.order)) || lab.VerdictOf(omitted) != c.verdict {
			t.Errorf("%s: got %v, %v, omitted: %v", name, d.Order, err, omitted)
		}
		if omitted != nil && !strings.Contains(omitted.Error(), c.says) {
			t.Errorf("%s: %q lacks %q", name, omitted, c.says)
		}
	}
}

func TestCronFreesSpaceOnlyOnAnAlarm(t *testing.T) {
	c := newRuleCluster("up")
	c.m1.Space = survey.Space{Size: 99, Quota: 100}
	if d, err := c.FreeSpace(true); err != nil || d.Revision != 0 {
		t.Errorf("without an alarm: %+v, %v", d, err)
	}
	c.Alarms = []string{"NOSPACE of a"}
	if d, err := c.FreeSpace(true); err != nil || d.Revision == 0 {
		t.Errorf("with an alarm: %+v, %v", d, err)
	}
}

func TestCorruptDataIsNotDefragmented(t *testing.T) {
	c := newRuleCluster("up")
	c.Alarms = []string{"CORRUPT of a"}
	if _, err := c.Defragment(plan.DefragRequest{Members: []string{"m1"}}); lab.VerdictOf(err) != lab.Fail {
		t.Errorf("got %v", err)
	}
}
