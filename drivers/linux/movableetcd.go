package linux

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/etcdrill/etcdrill/drivers/internal/rpc"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// movableEtcd is the etcd of a control plane that was there before the lab. The kubelet runs it as a
// static Pod, or systemd as a service.
type movableEtcd struct {
	lab     string
	file    string // see runnerFile
	pod     *staticPod
	service *foundEtcd
	isPod   atomic.Bool
}

// runnerFile, in the lab's directory on a host, says what runs the etcd: runnerPod or runnerService.
// It is there once a service was installed or the etcd was moved.
const runnerFile = "runner"

// keptManifest is the manifest of an etcd that runs as a service, for the way back.
const keptManifest = "/etc/etcd/static-pod.yaml"

// movedUnit is the unit of an etcd that was a static Pod.
const movedUnit = "etcd.service"

// isMovable tells whether the node's etcd may be a static Pod or a service.
func (n Node) isMovable() bool {
	_, there := n.Units[lab.ProgramAPIServer]
	return there && n.Found != nil && !n.Found.Contained
}

func (n Node) newMovableEtcd(id string) *movableEtcd {
	e := &movableEtcd{lab: id, file: path.Join(n.Dir, runnerFile), pod: &staticPod{name: lab.ProgramEtcd, config: n.config(), started: n.Found.All}}
	e.pod.parks = n.Found.Parked
	name, found, wasPod := n.Units[lab.ProgramEtcd], *n.Found, false
	if name == "" {
		name, wasPod = movedUnit, true
		found.Binary, found.Enabled, found.Spare, found.Config = spareBinary, true, false, ""
	}
	e.service = &foundEtcd{unit: unit{name: name, dropIn: dropInPath(id, name)}, config: n.config(), found: &found, wasPod: wasPod, stopped: path.Join(n.Dir, stoppedFile)}
	now, _ := os.ReadFile(e.file)
	e.isPod.Store(isRunAsPod(string(now), n.Units[lab.ProgramEtcd]))
	return e
}

// isRunAsPod tells from a runnerFile, and from the unit in which the etcd was found, whether it is a
// static Pod now. Both may be empty.
func isRunAsPod(runner, unit string) bool { return runner == runnerPod || runner == "" && unit == "" }

func (e *movableEtcd) now() program {
	if e.isPod.Load() {
		return e.pod
	}
	return e.service
}

func (e *movableEtcd) Start(ctx context.Context) error { return e.now().Start(ctx) }
func (e *movableEtcd) Stop(ctx context.Context) error  { return e.now().Stop(ctx) }
func (e *movableEtcd) kill(ctx context.Context) error  { return e.now().kill(ctx) }
func (e *movableEtcd) Signal(ctx context.Context, name string) error {
	return e.now().Signal(ctx, name)
}
func (e *movableEtcd) revive(ctx context.Context) error { return e.now().revive(ctx) }

func (e *movableEtcd) State(ctx context.Context) (lab.ServiceState, error) { return e.now().State(ctx) }

// install prepares the service. The program is that of the Pod, which has to run.
func (e *movableEtcd) install(ctx context.Context) error {
	if !e.isPod.Load() {
		return nil
	}
	file, found := filepath.Join(unitDir, e.service.name), e.service.found
	if old, err := os.ReadFile(file); err != nil || !bytes.HasPrefix(old, []byte(settings.InstalledMark)) {
		for _, f := range []string{file, spareBinary, spareConfig} {
			if _, err := os.Lstat(f); !errors.Is(err, fs.ErrNotExist) {
				return errors.Join(err, fmt.Errorf("%s already exists, and etcdrill didn't create it: remove or rename it", f))
			}
		}
	}
	s, err := e.pod.State(ctx)
	if err == nil && !s.Running {
		err = lab.ErrNotRunning
	}
	if err != nil {
		return err
	}
	if dir := found.All["data-dir"]; dir != found.DataDir {
		return fmt.Errorf("its Pod has the data at a different path (%s) than its host (%s)", dir, found.DataDir)
	}
	for _, f := range []string{found.DataDir, found.CA, found.Cert, found.Key} {
		if _, err := os.Stat(f); f != "" && err != nil {
			return fmt.Errorf("its Pod uses different paths than its host: %w", err)
		}
	}
	exe, err := os.Open(fmt.Sprintf("/proc/%d/exe", s.PID))
	if err != nil {
		return err
	}
	defer exe.Close()
	for _, f := range []struct {
		path string
		mode fs.FileMode
		from io.Reader
	}{ // these come first, because they say what is to be removed
		{e.file, 0o600, strings.NewReader(runnerPod)},
		{file, 0o644, strings.NewReader(settings.InstalledMark + spareBinary + "\n" + settings.InstalledMark + spareConfig + "\n" + spareUnit)},
		{spareBinary, 0o755, exe},
		{e.service.dropIn, 0o644, strings.NewReader(fmt.Sprintf(dropIn, e.lab))},
	} {
		if err := os.MkdirAll(filepath.Dir(f.path), 0o755); err != nil {
			return err
		}
		if err := lab.ReplaceFile(f.path, f.mode, f.from, true); err != nil {
			return err
		}
	}
	if out, err := exec.CommandContext(ctx, spareBinary, "--version").CombinedOutput(); err != nil {
		return fmt.Errorf("the Pod's etcd binary doesn't run outside the Pod: %w: %s", err, bytes.TrimSpace(out))
	}
	_, err = systemctl(ctx, "daemon-reload")
	return err
}

// move says what runs the etcd from its next start on. It has to be stopped.
func (e *movableEtcd) move(ctx context.Context, toPod bool) error {
	if e.isPod.Load() == toPod {
		return nil
	}
	if s, err := e.State(ctx); err != nil {
		return err
	} else if s.Running {
		return fmt.Errorf("etcd is running as process %d: stop it first", s.PID)
	}
	from, to, by := path.Join(kube.StoppedDir, lab.ProgramEtcd+".yaml"), keptManifest, runnerService
	if toPod {
		from, to, by = to, from, runnerPod
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	if err := hostfs.Rename(from, to); err != nil {
		if _, moved := os.Stat(to); moved != nil || !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := lab.ReplaceFile(e.file, 0o600, strings.NewReader(by), true); err != nil {
		return err
	}
	e.isPod.Store(toPod)
	return nil
}

// What a runner is asked.
const (
	runnerAsk     = ""
	runnerInstall = "install"
	runnerPod     = "pod"
	runnerService = "service"
)

// answerRunner does what a runner is asked, and says whether the etcd is a static Pod.
func (a *hostAgent) answerRunner(ctx context.Context, q rpc.Params) (any, error) {
	e, ok := a.programs[lab.ProgramEtcd].(*movableEtcd)
	if !ok {
		return nil, fmt.Errorf("%s has no etcd that could be a static Pod", a.config.Host)
	}
	err := error(nil)
	switch q.Kind {
	case runnerInstall:
		err = e.install(ctx)
	case runnerPod, runnerService:
		err = e.move(ctx, q.Kind == runnerPod)
	}
	return e.isPod.Load(), err
}

// runner is the lab.Runner of a node.
type runner struct {
	agent *rpc.Client
	node  string
}

func (r runner) ask(ctx context.Context, kind string) (pod bool, err error) {
	err = r.agent.Do(ctx, rpc.MethodRunner, rpc.Params{Host: r.node, Kind: kind}, &pod)
	return pod, err
}

func (r runner) IsPod(ctx context.Context) (bool, error) { return r.ask(ctx, runnerAsk) }

func (r runner) InstallService(ctx context.Context) error {
	_, err := r.ask(ctx, runnerInstall)
	return err
}

func (r runner) RunAsPod(ctx context.Context, pod bool) error {
	kind := runnerService
	if pod {
		kind = runnerPod
	}
	_, err := r.ask(ctx, kind)
	return err
}

// readRunner reads the runnerFile of a host; empty if there is none.
func readRunner(ctx context.Context, h lab.Host, dir string) (string, error) {
	data, err := lab.ReadFile(ctx, h, path.Join(dir, runnerFile))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return string(data), err
}
