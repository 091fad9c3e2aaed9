package undelete

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

func TestKeysMustFitIntoTheQuota(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		space survey.Space
		want  lab.Verdict
	}{
		"there is room":                {survey.Space{Size: 50 * mib, Used: 50 * mib, Quota: 100 * mib}, lab.Pass},
		"there is none":                {survey.Space{Size: 70 * mib, Used: 70 * mib, Quota: 100 * mib}, lab.Fail},
		"free pages are reused":        {survey.Space{Size: 90 * mib, Used: 10 * mib, Quota: 100 * mib}, lab.Pass},
		"the file is at its quota":     {survey.Space{Size: 100 * mib, Used: 10 * mib, Quota: 100 * mib}, lab.Fail},
		"the quota is turned off":      {survey.Space{Size: 9000 * mib, Used: 9000 * mib, Quota: -1}, lab.Pass},
		"unknown, within the default":  {survey.Space{Size: 50 * mib, Used: 50 * mib, NoQuota: "no metrics"}, lab.Pass},
		"unknown, beyond that default": {survey.Space{Size: 2040 * mib, Used: 2040 * mib, NoQuota: "no metrics"}, lab.Error},
	} {
		if err := new(Plan).checkSpace(lab.Status{Name: "m1"}, "http://127.0.0.1:2379", c.space, 40*mib); lab.VerdictOf(err) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
