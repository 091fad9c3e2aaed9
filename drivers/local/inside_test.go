package local

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/rpc"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/process"
)

func TestClaimPorts(t *testing.T) {
	low, high := ephemeralPorts()
	a, claims, err := claimPorts("one", 3)
	if err != nil {
		t.Fatal(err)
	}
	// Who asks for the same ports meanwhile gets others, whatever its root is.
	b, more, err := claimPorts("one", 3)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[int]bool{}
	for _, p := range append(slices.Clone(a), b...) {
		for _, n := range []int{p.Front, p.SOCKS, p.Client, p.Peer, p.Health} {
			if seen[n] {
				t.Errorf("port %d was given twice", n)
			}
			seen[n] = true
			if n < firstPort || n > lastPort || n >= low && n <= high {
				t.Errorf("port %d: want one from %d to %d, and not from %d to %d", n, firstPort, lastPort, low, high)
			}
		}
	}
	if len(claims) != 6 || claims[0].Addr().(*net.TCPAddr).Port != a[0].Front || claims[1].Addr().(*net.TCPAddr).Port != a[0].SOCKS {
		t.Errorf("claims %v do not belong to %v", claims, a)
	}
	closeAll(claims)
	closeAll(more)

	// A block in which something listens is not given.
	taken, err := listen(a[0].Health)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c, claims, err := claimPorts("one", 3)
	if err != nil {
		t.Fatal(err)
	}
	defer closeAll(claims)
	if slices.Contains(c, a[0]) {
		t.Errorf("%v was given although %d is taken", a[0], a[0].Health)
	}
}

// start starts a process that carries the label of a lab and waits for nothing.
func start(t *testing.T, d dir, host string) *exec.Cmd {
	t.Helper()
	return startLabelled(t, exec.Command("sleep", "600"), d, host)
}

// startLabelled returns when the label shows, which is a moment after the start.
func startLabelled(t *testing.T, cmd *exec.Cmd, d dir, host string) *exec.Cmd {
	t.Helper()
	cmd.Env = append(os.Environ(), labels(d, "x", host)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	gone := make(chan struct{})
	go func() { cmd.Wait(); close(gone) }()
	t.Cleanup(func() { cmd.Process.Kill(); <-gone })

	testenv.Until(t, time.Minute, "the label", func(context.Context) error {
		all, err := listLabelled()
		if slices.ContainsFunc(all, func(l labelled) bool { return l.PID == cmd.Process.Pid }) {
			return nil
		}
		return errors.Join(err, errors.New("not listed"))
	})
	return cmd
}

func alive(pid int) bool { _, _, err := process.State(pid); return err == nil }

func TestKillLabelled(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	// One directory's name begins with the other's.
	root := t.TempDir()
	ours, theirs := dir(filepath.Join(root, "lab")), dir(filepath.Join(root, "lab 2"))
	a, b, c := start(t, ours, "m1"), start(t, ours, ""), start(t, theirs, "m1")
	all, err := listLabelled()
	if err != nil {
		t.Fatal(err)
	}
	found := map[int]labelled{}
	for _, l := range all {
		found[l.PID] = l
	}
	if l := found[a.Process.Pid]; l.dir != string(ours) || l.host != "m1" || !strings.Contains(l.String(), "sleep of m1") {
		t.Errorf("found %+v", l)
	}
	if err := a.Process.Signal(syscall.SIGSTOP); err != nil { // a paused one dies as well
		t.Fatal(err)
	}
	if err := killLabelled(ctx, ours); err != nil {
		t.Fatal(err)
	}
	if alive(a.Process.Pid) || alive(b.Process.Pid) || !alive(c.Process.Pid) {
		t.Errorf("alive: %v %v %v, want only the last", alive(a.Process.Pid), alive(b.Process.Pid), alive(c.Process.Pid))
	}
	if err := killLabelled(ctx, ours); err != nil {
		t.Error(err)
	}
}

// A process that is killed loses its label first. It keeps its files and ports until it has freed its memory.
func TestKillLabelledWaitsForSlowDeath(t *testing.T) {
	output, input, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = errors.Join(output.Close(), input.Close()) }()
	cmd := exec.Command("dd", "if=/dev/zero", "bs=268435456", "count=1")
	cmd.Stdout = input
	d := dir(t.TempDir())
	startLabelled(t, cmd, d, "m1")
	if _, err := output.Read(make([]byte, 1)); err != nil { // its memory is filled
		t.Fatal(err)
	}

	if err := killLabelled(t.Context(), d); err != nil || alive(cmd.Process.Pid) {
		t.Errorf("want it gone: %v", err)
	}
}

// A pid alone identifies nobody.
func TestKillOnlyThatLife(t *testing.T) {
	c := start(t, dir(t.TempDir()), "m1")
	started, _, err := process.State(c.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	if err := kill(process.Life{PID: c.Process.Pid, Started: started + "0"}); err != nil || !alive(c.Process.Pid) {
		t.Errorf("killed another life of that pid: %v", err)
	}
	if err := kill(process.Life{PID: c.Process.Pid, Started: started}); err != nil {
		t.Error(err)
	}
}

func TestHalfMadeLab(t *testing.T) {
	root := t.TempDir()
	d := New(Options{Root: root})
	where := filepath.Join(root, Name, "half")
	if err := os.MkdirAll(filepath.Join(where, "hosts", "m1"), 0o700); err != nil {
		t.Fatal(err)
	}
	p := start(t, dir(where), "m1")
	gone := start(t, dir(filepath.Join(root, Name, "gone")), "m1")
	left, err := d.ListLabs(t.Context())
	if err != nil || len(left) != 2 || left[0].ID != "gone" || left[1].ID != "half" || len(left[0].What) != 1 || len(left[1].What) != 2 {
		t.Errorf("left %+v, %v", left, err)
	}
	for _, id := range []string{"half", "gone"} {
		if err := d.Down(t.Context(), id); err != nil {
			t.Error(err)
		}
	}
	if left, err := d.ListLabs(t.Context()); err != nil || len(left) > 0 || alive(p.Process.Pid) || alive(gone.Process.Pid) {
		t.Errorf("after down: %+v, %v", left, err)
	}
}

func TestInstallTools(t *testing.T) {
	from, d := t.TempDir(), dir(t.TempDir())
	write := func(name string, mode os.FileMode) {
		if err := os.WriteFile(filepath.Join(from, name), []byte("#!"), mode); err != nil {
			t.Fatal(err)
		}
	}
	write("etcd", 0o755)
	if err := installTools(d, "m1", from); err == nil || !strings.Contains(err.Error(), from) || !strings.Contains(err.Error(), "etcdctl") {
		t.Errorf("without etcdctl: %v", err)
	}
	write("etcdctl", 0o644)
	if err := installTools(d, "m2", from); err == nil || !strings.Contains(err.Error(), "executable") {
		t.Errorf("etcdctl not executable: %v", err)
	}
	if err := os.Chmod(filepath.Join(from, "etcdctl"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(d.binary()), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := testenv.WriteProgram(d.binary(), []byte("ours"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := installTools(d, "m3", from); err != nil {
		t.Errorf("without etcdutl, as etcd 3.4 is: %v", err)
	}
	if text, err := os.ReadFile(filepath.Join(d.host("m3"), "bin", "etcdutl")); string(text) != "ours" {
		t.Errorf("etcdutl is %q, %v, want the embedded one", text, err)
	}
	if err := os.RemoveAll(from); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(filepath.Join(d.host("m3"), "bin", "etcd")); err != nil || string(text) != "#!" {
		t.Errorf("without the directory, etcd is %q, %v", text, err)
	}
}

func TestPutStaysBelowDir(t *testing.T) {
	h := &host{lab: dir(t.TempDir()), node: node{Name: "m1"}}
	if err := os.MkdirAll(h.Dir(), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"../m2/file", "/etc/file", "a/../../file", h.Dir() + "2/file"} {
		if err := lab.WriteFile(t.Context(), h, path, 0o600, nil); err == nil {
			t.Errorf("put %s: want a refusal", path)
		}
	}
}

func TestSocketOfLongNames(t *testing.T) {
	short, long := dir("/tmp/x"), dir("/tmp/"+strings.Repeat("x", 120))
	if s := short.socket(); s != "/tmp/x/control" {
		t.Errorf("short: %s", s)
	}
	if s := long.socket(); len(s) > 100 || filepath.Dir(s) != long.socketDir() {
		t.Errorf("long: %s", s)
	}
}

func TestWithoutSupervisor(t *testing.T) {
	d := dir(t.TempDir())
	p := &service{Agent: supervisorOf(d), Host: "m1", Name: lab.ProgramEtcd, dir: d}
	if err := p.Start(t.Context()); !errors.Is(err, rpc.ErrGone) {
		t.Errorf("start: %v, want that the supervisor is gone", err)
	}
	if s, err := p.State(t.Context()); err != nil || s.Running {
		t.Errorf("never started: %+v, %v", s, err)
	}
	if err := os.MkdirAll(d.host("m1"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := lifecycle.WriteJSON(d.life("m1", lab.ProgramEtcd), lab.ServiceState{Running: true, PID: os.Getpid(), Started: "another life"}); err != nil {
		t.Fatal(err)
	}
	if s, err := p.State(t.Context()); err != nil || s.Running || s.Exit == "" {
		t.Errorf("died with its supervisor: %+v, %v", s, err)
	}
}

// A program that is no supervisor is started again as one, and must not start the next.
func TestSupervisorMakesNoLab(t *testing.T) {
	args := os.Args
	defer func() { os.Args = args }()
	os.Args = []string{args[0], SuperviseWord, "dir"}
	_, err := New(Options{Root: t.TempDir()}).Up(t.Context(), "next", lab.Spec{Members: 1, TLS: "off", Peers: "lab", Heartbeat: time.Second, Election: 10 * time.Second})
	if err == nil || !strings.Contains(err.Error(), "was started as the supervisor of a lab") {
		t.Error(err)
	}
}

func TestTraceReason(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	why := New(Options{Root: t.TempDir()}).Capabilities(t.Context())[lab.CapTrace]
	if !strings.Contains(why, "strace") {
		t.Errorf("without strace: %q on %s", why, runtime.GOOS)
	}
}
