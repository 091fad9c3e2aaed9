package reports

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestFailedCallsThatNoOutageExplainsGetASentence(t *testing.T) {
	r := &lab.Report{EtcdNoWrites: &lab.OutageLength{}}
	for name, c := range map[string]struct {
		failed int
		outage float64
		want   string
	}{
		"a silent member": {failed: 40, outage: 1, want: "cut: Kubernetes stayed up, but 40% of the calls in these 40 s failed."},
		"an outage":       {failed: 40, outage: 16},
		"a few calls":     {failed: 2},
	} {
		figures := lab.Figures{End: 40, Requests: lab.RequestCount{Sent: 100, Failed: c.failed}, NoWrites: &lab.OutageLength{AtLeast: c.outage}}
		if got := describePartialOutage(r, lab.Period{Name: "cut", Figures: figures}); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
