package staticpod

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/base/process"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/systemd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// staticPod is a program that the kubelet runs as long as its manifest is there.
type staticPod struct {
	name string
	root string // of the file system; empty outside of tests
	// config is the file with the settings of an etcd. It has none when it is no member.
	// started has those with which it was found.
	config  string
	started map[string]string
	walDir  string // on the host
	// parks says that the manifest of the stopped etcd is kube.ParkedManifest.
	parks bool

	mu     sync.Mutex
	cgroup string // directory of the Pod's control group, when it ran last
}

func (p *staticPod) manifest() string { return p.root + kube.ManifestPath(p.name) }

func (p *staticPod) stoppedManifest() string {
	if p.parks {
		return p.root + kube.ParkedManifest
	}
	return filepath.Join(p.root, kube.StoppedDir, p.name+".yaml")
}

// Start puts the manifest back. It gets a new annotation, or the kubelet would wait
// because the Pod ended before.
func (p *staticPod) Start(ctx context.Context) error {
	from, to := p.stoppedManifest(), p.manifest()
	data, err := os.ReadFile(from)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err = os.Stat(to); err != nil || p.name != lab.ProgramEtcd { // it was never stopped
			return err
		}
		if s, err := p.State(ctx); err != nil || s.Running {
			return err
		}
		return p.restartKubelet(ctx) // it is down, or waits minutes before its next try
	}
	if err != nil {
		return err
	}
	if data, err = p.changeManifest(data); err != nil {
		return fmt.Errorf("%s: %w", from, err)
	}
	if err := rewrite(from, data); err != nil {
		return err
	}
	if err := hostfs.Rename(from, to); err != nil || p.name != lab.ProgramEtcd {
		return err
	}
	// Before the kubelet starts the new Pod, it deletes the old one through an API server,
	// which waits for this etcd. A kubelet that has just started doesn't know the old Pod.
	return p.restartKubelet(ctx)
}

// rewrite replaces the text of a manifest, and keeps its mode and owner.
func rewrite(file string, data []byte) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if err := lab.ReplaceFile(file, info.Mode().Perm(), bytes.NewReader(data), true); err != nil {
		return err
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); ok {
		return os.Chown(file, int(owner.Uid), int(owner.Gid))
	}
	return nil
}

// restartKubelet returns when the new kubelet has started the Pod.
func (p *staticPod) restartKubelet(ctx context.Context) error {
	if _, err := systemd.Systemctl(ctx, "restart", "kubelet"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	began, ended, server := time.Now(), false, &staticPod{name: lab.ProgramAPIServer, root: p.root}
	return lab.Until(ctx, "the kubelet to start "+p.name, func(ctx context.Context) error {
		s, err := p.State(ctx)
		if err != nil || s.Running {
			return err
		}
		if !ended && time.Since(began) > kubeletPatience { // the next one needs its time to start
			began = time.Now()
			if ended, err = endHangingServer(ctx, server, server.askServer); err != nil {
				return err
			}
		}
		return errors.New("it has not yet")
	})
}

// startLimit is how long a kubelet that was restarted may take in all. On a busy machine it needs half a
// minute only for itself.
const startLimit = 90 * time.Second

// kubeletPatience is how long a kubelet that was restarted may take to start a Pod. One that doesn't
// wait for an API server needs less, and then no API server is ended.
const kubeletPatience = 6 * time.Second

// endHangingServer ends an API server that waits for an etcd which is gone. A kubelet that has started
// asks it for its node first, and would wait with it. If no API server answers, the kubelet begins with
// its manifests. It tells whether it has ended one.
func endHangingServer(ctx context.Context, server supervisor.Process, serves func(ctx context.Context) bool) (bool, error) {
	if s, err := server.State(ctx); err != nil || !s.Running || serves(ctx) {
		return false, err
	}
	return true, supervisor.Kill(ctx, server)
}

// serverPatience is how long an API server may take to say how its etcd is. It waits two seconds for that.
const serverPatience = 5 * time.Second

// askServer tells whether the API server of this host may serve, although the etcd of the host is down.
func (p *staticPod) askServer(ctx context.Context) bool {
	file := p.manifest()
	data, err := os.ReadFile(file)
	if err != nil {
		return true // not known
	}
	flags, _ := controlplane.ParseProgram(file, data)
	port, servers := cmp.Or(flags["--secure-port"], "6443"), flags["--etcd-servers"]
	ctx, cancel := context.WithTimeout(ctx, serverPatience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+net.JoinHostPort("localhost", port)+"/readyz/etcd", nil)
	if err != nil {
		return true
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	answer, err := client.Do(request)
	if err != nil {
		return errors.Is(err, syscall.ECONNREFUSED) // it starts or ends, so nothing waits for it
	}
	_ = answer.Body.Close() // only read
	switch answer.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden: // it answers only users that log in
		return slices.ContainsFunc(strings.Split(servers, ","), func(url string) bool { return !address.IsLocalURL(url) })
	}
	return answer.StatusCode == http.StatusOK
}

// changeManifest makes a manifest that starts the program again, with the present settings.
func (p *staticPod) changeManifest(owners []byte) ([]byte, error) {
	data := owners
	if p.config != "" {
		text, err := os.ReadFile(p.config)
		if err != nil {
			return nil, err
		}
		wanted, err := settings.Parse(&lab.Node{Name: p.name, Etcd: lab.Etcd{Config: p.config}}, text)
		if err != nil {
			return nil, err
		}
		if data, err = controlplane.ChangeEtcdManifest(data, p.withoutNeedless(wanted), p.started); err != nil {
			return nil, err
		}
	}
	now := time.Now().UTC().Format(time.RFC3339Nano)
	data, err := kube.AnnotateManifest(data, startedAnnotation, now)
	if err != nil {
		return nil, err
	}
	return keepText(owners, data, now), nil
}

// withoutNeedless keeps the changes out of the manifest that etcd would ignore: with a WAL, all those for a first start, and for a
// join, the token.
func (p *staticPod) withoutNeedless(wanted settings.Settings) settings.Settings {
	if p.walDir == "" {
		return wanted
	}
	wal, _ := filepath.Glob(filepath.Join(p.root, p.walDir, "*.wal")) // Without an answer, the manifest gets all changes.
	joins := wanted.Get("initial-cluster-state") == settings.StateExisting
	adopted := settings.Found(&lab.Node{Etcd: lab.Etcd{Started: p.started}})
	for key := range settings.ListChanges(adopted.Flat(), wanted.Flat()) {
		isIgnored := len(wal) > 0 && settings.IsForFirstStart(key) || joins && key == "initial-cluster-token"
		switch value := adopted.Get(key); {
		case !isIgnored:
		case value == nil:
			wanted.Delete(key)
		default:
			wanted.Set(key, value)
		}
	}
	return wanted
}

// gracePeriod is how long a program may take to end after SIGTERM. An API server would
// wait a minute for its open watches.
const gracePeriod = 10 * time.Second

// Stop takes the manifest away and waits until the kubelet has removed the Pod: until
// then it may start the program again.
func (p *staticPod) Stop(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Dir(p.stoppedManifest()), 0o700); err != nil {
		return err
	}
	if _, err := p.State(ctx); err != nil {
		return err
	}
	err := hostfs.Rename(p.manifest(), p.stoppedManifest())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := supervisor.Resume(ctx, p); err != nil {
		return err
	}
	deadline, alone := time.Now().Add(gracePeriod), false
	return lab.Until(ctx, "the end of "+p.name, func(ctx context.Context) error {
		if !alone && time.Now().After(deadline.Add(gracePeriod)) {
			alone = true
			return errors.Join(p.endWithoutKubelet(ctx), errors.New("the kubelet has just started"))
		}
		s, err := p.State(ctx)
		if err != nil {
			return err
		}
		if s.Running {
			if time.Now().After(deadline) {
				_ = supervisor.Kill(ctx, p) // the next round tries again
			}
			return fmt.Errorf("process %d runs", s.PID)
		}
		kubelet, err := findProcess(p.root+"/proc", lab.ProgramKubelet, nil)
		if err != nil || kubelet == 0 || alone {
			return err // nothing can start it again
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if _, err := os.Stat(p.cgroup); p.cgroup != "" && err == nil {
			return errors.New("the kubelet has not removed the Pod yet")
		}
		return nil
	})
}

// endWithoutKubelet ends a Pod that has no manifest any more. A kubelet that has started without an
// API server removes none, and starts their programs again. The next one doesn't know the Pod.
func (p *staticPod) endWithoutKubelet(ctx context.Context) error {
	if _, err := systemd.Systemctl(ctx, "stop", "kubelet"); err != nil {
		return err
	}
	err := supervisor.Kill(ctx, p)
	_, serr := systemd.Systemctl(ctx, "start", "kubelet")
	return errors.Join(err, serr)
}

func (p *staticPod) Revive(ctx context.Context) error {
	if member, err := supervisor.IsMember(p.config); p.config != "" && (err != nil || !member) {
		return err
	}
	if _, err := os.Stat(p.manifest()); err == nil || p.parks {
		return supervisor.Resume(ctx, p) // the rest is up to the kubelet
	}
	return errors.Join(supervisor.Resume(ctx, p), p.Start(ctx))
}

func (p *staticPod) Signal(ctx context.Context, name string) error {
	s, err := supervisor.SendSignal(ctx, p, name)
	if err != nil || name != "KILL" {
		return err
	}
	return lab.Until(ctx, "the killed process to be gone", func(context.Context) error {
		if (process.Life{PID: s.PID, Started: s.Started}).Alive() {
			return errors.New("it is there")
		}
		return nil
	})
}

func (p *staticPod) State(context.Context) (lab.ServiceState, error) {
	ended := lab.ServiceState{Exit: lab.ContainerEnded, Restarts: "the kubelet"}
	pid, err := findProcess(p.root+"/proc", p.name, found.IsStaticPod)
	if err != nil || pid == 0 {
		return ended, err
	}
	started, letter, err := process.State(pid)
	if errors.Is(err, fs.ErrNotExist) {
		return ended, nil
	}
	if group := p.findPodGroup(pid); group != "" {
		p.mu.Lock()
		p.cgroup = group
		p.mu.Unlock()
	}
	return lab.ServiceState{Running: true, PID: pid, Started: started, Paused: letter == 'T', Restarts: ended.Restarts}, err
}

// findProcess finds a process in a directory such as /proc by the name that it was started by; 0 when there is
// none. is tells from its control groups whether it is the right one; nil: each is.
func findProcess(dir, name string, is func(groups string) bool) (int, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		argv, _ := os.ReadFile(filepath.Join(dir, e.Name(), "cmdline")) // none: it has just ended
		first, _, _ := strings.Cut(string(argv), "\x00")
		if filepath.Base(first) != name {
			continue
		}
		if groups, err := os.ReadFile(filepath.Join(dir, e.Name(), "cgroup")); err == nil && (is == nil || is(string(groups))) {
			return pid, nil
		}
	}
	return 0, nil
}

// findPodGroup is the directory of the control group of the Pod that a process belongs
// to; empty when it can't be found.
func (p *staticPod) findPodGroup(pid int) string {
	groups, err := os.ReadFile(fmt.Sprintf("%s/proc/%d/cgroup", p.root, pid))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(groups)) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3) // number:controllers:path
		if len(f) != 3 || !strings.Contains(f[2], "kubepods") {
			continue
		}
		dir := filepath.Join(p.root, "/sys/fs/cgroup", f[1], filepath.Dir(f[2]))
		if _, err := os.Stat(dir); err == nil {
			return dir
		}
	}
	return ""
}
