package movable

import (
	"context"
	"io"
	"os"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/kube"
)

type fakeProcess struct {
	supervisor.Process
	runs    bool
	unknown error
}

func (p *fakeProcess) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{Running: p.runs, PID: 7}, p.unknown
}

func TestOnlyOneSupervisorHasAMemberThatMoves(t *testing.T) {
	check := ruletest.Open(t).Check
	root := ruletest.NewRoot(t)
	pod, service := &fakeProcess{}, &fakeProcess{}
	e := &movableEtcd{lab: "x", root: root.Dir, file: root.Dir + "/runner", pod: pod, service: service, unit: movedUnit}
	e.member = &supervisor.Member{DataDir: root.Dir + "/data"}
	install := func() string { return root.Outcome(e.InstallService(t.Context()), supervisor.UnitDir+"/*") }
	check("a service needs no other", install(), "ok [] []")
	e.isPod.Store(true)
	root.Write(supervisor.InstalledBinary, "")
	check("the files of another etcd stay", install(), "didn't create it", "[] []")
	root.Remove(supervisor.InstalledBinary)
	check("the Pod must run", install(), "is not running")
	pod.runs = true
	check("with the data at the host's path", install(), "different path (")
	e.member.All = map[string]string{"data-dir": e.member.DataDir}
	check("which must exist", install(), "different paths")
	root.Write("data", "")
	check("as must its binary", install(), "error:", "[] []")
	root.Write("proc/7/exe", "#!/bin/sh\nexit 1")
	check("and that must run", install(), "outside the Pod")
	root.Write("proc/7/exe", "#!/bin/sh\n")
	check("our own files are replaced", install(), "ok [daemon-reload; ]", movedUnit)

	move := func(toPod bool) string {
		outcome := root.Outcome(e.RunAsPod(t.Context(), toPod), supervisor.KeptManifest)
		return ruletest.Show(outcome, ruletest.Show(os.ReadFile(e.file)), e.now() == pod)
	}
	check("it is a Pod already", move(true), "ok [] [] pod true")
	check("no move while it runs", move(false), "stop it first", "pod true")
	*pod = fakeProcess{unknown: io.EOF}
	check("or may run", move(false), "EOF", "pod true")
	pod.unknown = nil
	check("or has no way back", move(false), "error:", "pod true")
	root.Write(kube.StoppedDir+"/etcd.yaml", "")
	check("its manifest is kept", move(false), "ok [] [/etc", "service false")
	e.isPod.Store(true)
	check("the move may be repeated", move(false), "ok [] [/etc", "service false")
	check("and undone", move(true), "ok [] [] pod true")
}
