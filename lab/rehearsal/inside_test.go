package rehearsal

import (
	"slices"
	"testing"

	embedded "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// A copy of an adopted cluster gets the limits of the original, and nothing that is about its
// hosts.
func TestNewSpec(t *testing.T) {
	started := map[string]string{"quota-backend-bytes": "8589934592", "data-dir": "/var/lib/etcd", "listen-client-urls": "http://10.0.0.1:2379"}
	s := newSpec(&lab.Cluster{Spec: lab.Spec{Adopt: &lab.Adopt{Name: "prod"}, Kube: lab.Kubernetes{ControlPlanes: 3, Workers: 2, Kubeadm: true}},
		Nodes: []*lab.Node{{Name: "m1", Etcd: lab.Etcd{Started: started}}}})
	if len(s.Flags) != 1 || s.Flags["quota-backend-bytes"] != "8589934592" || s.Adopt != nil || s.TLS != "off" {
		t.Errorf("%+v", s)
	}
	if !s.Kube.Isolated || s.Kube.ControlPlanes != 3 || s.Kube.HasPods() {
		t.Errorf("Kubernetes: %+v", s.Kube)
	}
}

func TestARehearsalBeginsWithTheRolesOfTheOriginal(t *testing.T) {
	c := &Copy{From: &lab.Cluster{}, voters: []string{"a", "b", "c"}, names: names{"a": "m1", "b": "m2", "c": "m3", "spare": "m4"}}
	c.look = []lab.Status{
		{Name: "a", Up: true, ID: "1", Leader: "2", Role: "follower"},
		{Name: "b", Up: true, ID: "2", Leader: "2", Role: "leader"},
		{Name: "c"},
		{Name: "spare", Absent: true},
	}
	kind := operation.Kind{Name: "defrag-all", New: func() operation.Operation { return &members.DefragAll{} }}
	d, err := DrillOfCopy(t.Context(), c, kind, &operation.Change{New: kind.New})
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, step := range d.Steps {
		switch args := step.Args.(type) {
		case *action.MoveLeader:
			got = append(got, args.To.Text+" leads")
		case *action.Stop:
			got = append(got, args.Member.Text+" stops")
		default:
			got = append(got, step.Name)
		}
	}
	if want := []string{"m2 leads", "m3 stops", "defrag-all"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACopyHasTheEtcdThatRunsNow(t *testing.T) {
	for runs, want := range map[string]string{"3.6.16": "3.6.16", embedded.Version: ""} {
		c := &Copy{voters: []string{"m1"}, Spec: lab.Spec{Etcd: "3.6.16"}}
		c.look = []lab.Status{{Name: "m1", Up: true, Version: runs}}
		if err := c.takeEtcd(t.Context(), &lab.Env{Cluster: &lab.Cluster{}}); err != nil {
			t.Fatal(err)
		}
		if c.Spec.Etcd != want || len(c.Notes) > 0 {
			t.Errorf("the member runs %s: got %q, want %q. Notes: %q", runs, c.Spec.Etcd, want, c.Notes)
		}
	}
}

func TestSettingsInWhichMembersDifferAreListed(t *testing.T) {
	byMember := []map[string]string{
		{"name": "a", "max-txn-ops": "50", "pre-vote": "true", "snapshot-count": "7"},
		{"name": "b", "max-txn-ops": "500", "pre-vote": "1", "snapshot-count": "7", "quota-backend-bytes": ""},
	}
	if got := listUneven(byMember); !slices.Equal(got, []string{"max-txn-ops", "quota-backend-bytes"}) {
		t.Errorf("got %q", got)
	}
}

func TestStepsThatTheCopyDidNotRunAreListed(t *testing.T) {
	original := &lab.Cluster{Nodes: []*lab.Node{{Name: "a"}, {Name: "b"}}}
	planned := []operation.Step{{Name: "stop a"}, {Name: "stop b"}, {Name: "compact below 7", Identity: "compact"}}
	ran := []operation.StepTime{{Step: "stop m1"}, {Step: "compact below 9"}}
	if got := ListUnrehearsed(original, planned, ran); !slices.Equal(got, []string{"stop b"}) {
		t.Errorf("got %q", got)
	}
	if got := ListUnrehearsed(original, planned, ran[:1]); !slices.Equal(got, []string{"stop b", "compact below 7"}) {
		t.Errorf("without a compaction: got %q", got)
	}
}

func TestOnlyARehearsedRestoreMayUndoWrites(t *testing.T) {
	cases := map[operation.Operation]bool{&restore.Restore{}: true, &restore.BackupRestore{}: true, &members.Replace{}: false}
	for op, mayUndo := range cases {
		change := &operation.Change{New: func() operation.Operation { return op }}
		d, err := DrillOfCopy(t.Context(), &Copy{From: &lab.Cluster{}}, operation.Kind{}, change)
		if err != nil {
			t.Fatal(err)
		}
		if got := slices.ContainsFunc(d.Expect, func(e lab.Expect) bool { return e.Term == "undone" }); got != mayUndo {
			t.Errorf("%T expects %+v", op, d.Expect)
		}
		if _, isBackup := op.(*restore.BackupRestore); isBackup && d.Steps[0].Name != "restore" {
			t.Errorf("%T runs %q on the copy, want only a restore of the data", op, d.Steps[0].Name)
		}
	}
}
