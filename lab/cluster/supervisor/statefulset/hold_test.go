package statefulset

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/holdtest"
)

func expectError(t *testing.T, err error, says string) {
	t.Helper()
	if (err == nil) != (says == "") || !strings.Contains(fmt.Sprint(err), says) {
		t.Errorf("got %v, want %q", err, says)
	}
}

const chartLog = `"$(dirname "$ETCD_DATA_DIR")/member_removal.log"`

func TestEachCallMayFail(t *testing.T) {
	holdtest.Run(t, func(t *testing.T, outage *holdtest.Outage) holdtest.Subject {
		f := newFakeNode(t).withTool()
		hook := &core.ExecAction{Command: []string{testenv.TempFile(t, "prestop.sh", "etcdctl member remove 1 >"+chartLog)}}
		f.etcd().Lifecycle = &core.Lifecycle{PreStop: &core.LifecycleHandler{Exec: hook}}
		s := f.mustOpen()
		s.api.Retry.Limit = outage.RetryLimit()
		f.outage = outage
		return holdtest.Subject{
			Cycle:    func() error { return holdtest.Cycle(t, s, f.runs) },
			GiveBack: func(error) error { return f.mustOpen().pods[0].Release(t.Context()) },
			IsAsBefore: func() bool {
				left, _ := os.ReadDir(path.Dir(f.dataDir))
				return f.runs() && len(left) == 0
			},
		}
	})
}

func pullAlways(f *fakeNode, result core.ContainerState) {
	f.etcd().ImagePullPolicy = core.PullAlways
	f.start = func(c core.Container) core.ContainerState {
		if c.ImagePullPolicy == core.PullAlways {
			return result
		}
		return isUp()
	}
}

func useMirror(c *core.Container) bool {
	c.Image = "mirror/" + c.Image
	return true
}

func useConfigMap(f *fakeNode) {
	f.etcd().EnvFrom = []core.EnvFromSource{{ConfigMapRef: &core.ConfigMapEnvSource{}}}
	f.etcd().EnvFrom[0].ConfigMapRef.Name = "extra"
}

func TestNothingIsHeldWithoutAWayBack(t *testing.T) {
	for says, change := range map[string]func(*fakeNode){
		"":                  func(f *fakeNode) { pullAlways(f, waitingFor("RunContainerError")) },
		"ErrImagePull":      func(f *fakeNode) { pullAlways(f, waitingFor("ErrImagePull")) },
		"name etcd:3@HELD:": func(f *fakeNode) { f.admit = func(c *core.Container) bool { return c.Image == "etcd:3" } },
		"name etcd:3:":      func(f *fakeNode) { f.admit = func(c *core.Container) bool { return c.Image != "etcd:3" } },
		"to mirror/etcd:3":  func(f *fakeNode) { f.admit = useMirror },
		"rollout":           func(f *fakeNode) { f.set.Status.UpdateRevision = "second" },
		"lost its source":   useConfigMap,
		"has moved": func(f *fakeNode) {
			pullAlways(f, isUp())
			f.status().ImageID = "etcd@" + oldDigest
		},
		"can't tell": func(f *fakeNode) {
			pullAlways(f, isUp())
			f.objects["ephemeralcontainers"] = http.StatusForbidden
		},
	} {
		f := newFakeNode(t)
		change(f)
		p := f.mustOpen().pods[0]
		expectError(t, p.CheckHold(t.Context()), says)
		expectError(t, p.Hold(t.Context()), says)
		if f.runs() != (says != "") {
			t.Errorf("%q: it runs: %t", says, f.runs())
		}
	}
}

func TestDisasterRecoveryIsFoundInAConfigMap(t *testing.T) {
	for says, object := range map[string]any{
		"":                 core.ConfigMap{},
		"deletes its data": core.ConfigMap{Data: map[string]string{disasterRecovery: "yes"}},
		"can't tell":       http.StatusForbidden,
	} {
		f := newFakeNode(t)
		useConfigMap(f)
		f.objects = map[string]any{"extra": object, "exec": http.StatusForbidden}
		expectError(t, f.mustOpen().Check(t.Context()), says)
	}
}

func TestAPodIsDeletedOnlyIfItsReturnIsCertain(t *testing.T) {
	const certain = "nothing is in the way"
	for name, change := range map[string]func(*fakeNode, *core.Node){
		certain:                  func(*fakeNode, *core.Node) {},
		"a cordon":               func(_ *fakeNode, n *core.Node) { n.Spec.Unschedulable = true },
		"a taint":                func(_ *fakeNode, n *core.Node) { n.Spec.Taints = []core.Taint{{Effect: core.TaintEffectNoSchedule}} },
		"an unready node":        func(_ *fakeNode, n *core.Node) { n.Status.Conditions = nil },
		"a node without image":   func(f *fakeNode, n *core.Node) { f.objects["nodes"] = core.NodeList{Items: []core.Node{*n, {}}} },
		"no right to list nodes": func(f *fakeNode, _ *core.Node) { f.objects["nodes"] = http.StatusForbidden },
		"no right to delete":     func(f *fakeNode, _ *core.Node) { f.denied = []podRight{{verb: "delete"}} },
		"a quota":                func(f *fakeNode, _ *core.Node) { f.objects["pods"] = http.StatusForbidden },
		"another image":          func(f *fakeNode, _ *core.Node) { f.set.Spec.Template.Spec.Containers[0].Image = "etcd:4" },
		"another template":       func(f *fakeNode, _ *core.Node) { f.set.Status.UpdateRevision = "second" },
		"a lost Secret": func(f *fakeNode, _ *core.Node) {
			f.pod.Spec.Volumes[0].Secret = &core.SecretVolumeSource{SecretName: "x"}
		},
		"data in an emptyDir": func(f *fakeNode, _ *core.Node) { testenv.Must(t, os.MkdirAll(f.dataDir+"/member/snap", 0o700)) },
		"an unread volume":    func(f *fakeNode, _ *core.Node) { f.objects["exec"] = http.StatusForbidden },
	} {
		f := newFakeNode(t).withTool()
		node := &core.Node{Name: "node1"}
		node.Status.Conditions = []core.NodeCondition{{Type: core.NodeReady, Status: core.ConditionTrue}}
		f.objects = map[string]any{"node1": node, "nodes": core.NodeList{Items: []core.Node{*node}}}
		f.pod.Spec.Volumes = []core.Volume{{Name: "scratch"}}
		f.etcd().VolumeMounts = []core.VolumeMount{{Name: "scratch", MountPath: path.Dir(f.dataDir)}}
		f.setImage("etcd:3" + heldSuffix)
		f.status().RestartCount = 9
		f.status().LastTerminationState.Terminated = &core.ContainerStateTerminated{StartedAt: meta.Now(), FinishedAt: meta.Now()}
		change(f, node)

		s := f.mustOpen()
		said := ""
		s.options.Say = func(text string) { said += text }
		testenv.Must(t, s.pods[0].Release(t.Context()))
		if !f.runs() || f.deleted != (name == certain) || strings.Contains(said, "back-off ends, within") == f.deleted {
			t.Errorf("%s: deleted: %t, said %q", name, f.deleted, said)
		}
	}
}

func TestAFaultIsHealedAfterAChangeOfTheSetAndOnAnOlderKubelet(t *testing.T) {
	f := newFakeNode(t)
	s := f.mustOpen()
	p := s.pods[0]
	testenv.Must(t, p.Stop(t.Context()))
	f.change(func() {
		f.set.Status.UpdateRevision = "second"
		f.status().State = waitingFor("CrashLoopBackOff")
	})
	s.rollout.at = time.Time{}
	ctx := testenv.Within(t, time.Minute)
	_, err := p.State(ctx)
	testenv.Must(t, errors.Join(err, p.Hold(ctx), p.Release(ctx)))
	if !f.runs() {
		t.Error("it is still held")
	}
}

func TestAHookCountsAsBlockedOnlyIfItCannotRun(t *testing.T) {
	const remove = `etcdctl() { echo removed >&3; }; exec 3>&1; etcdctl member remove "$(echo 1)" `
	const trimmed = `"${ETCD_DATA_DIR%/*}/member_removal.log"`
	for _, c := range []struct {
		hook, slash string
		want        bool
	}{
		{hook: remove + ">" + chartLog, want: true},
		{hook: remove + "\\\n > " + chartLog + " 2>&1", slash: "/", want: true},
		{hook: remove + ">" + trimmed, want: true},
		{hook: remove + ">" + trimmed, slash: "/"},
		{hook: remove + "| tee " + chartLog},
		{hook: remove + "| cat >" + chartLog},
		{hook: remove + ">/elsewhere/member_removal.log"},
		{hook: remove + ">" + chartLog + " || etcdctl member remove 1"},
	} {
		f := newFakeNode(t)
		f.dataDir += c.slash
		p := f.mustOpen().pods[0]
		isBlocked, err := p.blockHook(t.Context(), testenv.TempFile(t, "prestop.sh", c.hook))
		said := ""
		if isBlocked {
			said, err = p.run(t.Context(), "etcd", "sh", "-c", "("+c.hook+"); :")
		}
		if err != nil || isBlocked != c.want || said != "" {
			t.Errorf("%+v: blocked: %t, said %q, %v", c, isBlocked, said, err)
		}
	}
	isBlocked, err := newFakeNode(t).mustOpen().pods[0].blockHook(t.Context(), "../../../../fixtures/statefulset/scripts/prestop.sh")
	if !isBlocked {
		t.Errorf("a hook that calls another script is not blocked: %v", err)
	}
}
