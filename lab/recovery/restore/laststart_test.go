package restore

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

type previewedService struct {
	lab.Service
	server *found.Server
}

func (p previewedService) Server() *found.Server { return p.server }

func TestAStartThatWouldFailAgainIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		kind      cause.Kind
		isLooping bool
		pid       int
		files     []File
		want      lab.Verdict
		remarks   int
	}{
		"a crash loop":             {kind: cause.UnknownFlag, isLooping: true, want: lab.Fail},
		"it has started since":     {kind: cause.UnknownFlag, pid: 7, want: lab.Pass},
		"it may be fixed":          {kind: cause.UnknownFlag, want: lab.Pass, remarks: 1},
		"a backup has the key":     {kind: cause.Certificate, isLooping: true, files: []File{{}}, want: lab.Pass, remarks: 1},
		"no backup has the binary": {kind: cause.NoBinary, isLooping: true, files: []File{{}}, want: lab.Fail},
		"the data is the cause":    {kind: cause.WALDamaged, isLooping: true, want: lab.Pass},
	} {
		s := &found.Server{Name: "m1", PID: c.pid}
		s.SetSaid(cause.Cause{Kind: c.kind})
		s.Restarting = c.isLooping
		m := &lab.Node{Name: "m1", Host: &ruletest.Host{}, Etcd: lab.Etcd{Service: previewedService{server: s}}}
		r := &Restore{Files: map[string][]File{"m1": c.files}, Decided: Plan{Nodes: []state.Node{{Name: "m1", Target: true}}}}
		e := &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{m}}}
		err := r.checkLastStarts(t.Context(), e, survey.Continue(e, survey.Records{&s.Record}))
		if lab.VerdictOf(err) != c.want || len(r.Decided.Remarks) != c.remarks {
			t.Errorf("%s: %v with the remarks %q, want %s with %d", name, err, r.Decided.Remarks, c.want, c.remarks)
		}
	}
}
