package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// patience with anything that has to happen but may take its time.
const patience = 60 * time.Second

func limit(t testing.TB) context.Context { return testenv.Within(t, patience) }

// newHost connects to a server of its own, with a directory of its own.
func startHost(t testing.TB, change ...func(*server)) (*Host, *server) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "id")
	key, _ := newKeyFile(t, file, "")
	s := newServer(t, key.PublicKey(), change...)
	return hostAt(t, s.login(file), newNetwork(false), SudoNo), s
}

// hostAt is a host with a lab, which this test's executable serves.
func hostAt(t testing.TB, l Login, n *network, sudo Sudo) *Host {
	t.Helper()
	h := newHost(n, HostConfig{Name: "vm-a", Login: l, Sudo: sudo}, "inventory.yaml", "m1", "127.0.0.1", t.TempDir(), true)
	t.Cleanup(func() { h.Close(); n.close() })
	self, err := os.Executable()
	must(t, err)
	must(t, os.Mkdir(filepath.Dir(h.executable()), 0o700))
	must(t, os.Symlink(self, h.executable()))
	return h
}

// bareHost is a host where nothing of ours is yet.
func bareHost(t testing.TB, change ...func(*server)) (*Host, *server) {
	t.Helper()
	h, s := startHost(t, change...)
	must(t, os.RemoveAll(filepath.Dir(h.executable())))
	return h, s
}

func run(t testing.TB, h *Host, argv ...string) string {
	t.Helper()
	out, err := h.Run(limit(t), lab.Cmd{Argv: argv})
	must(t, err)
	return string(out.Stdout)
}

// pidIn waits until a file holds the number of a process.
func pidIn(t *testing.T, file string) int {
	t.Helper()
	pid := 0
	must(t, lab.Until(limit(t), "a pid in "+file, func(context.Context) error {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
		return err
	}))
	return pid
}

// dies waits until a process is gone.
func dies(t *testing.T, pid int) {
	t.Helper()
	must(t, lab.Until(limit(t), fmt.Sprintf("process %d to be gone", pid), func(context.Context) error {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			return nil
		}
		if _, after, _ := strings.Cut(string(stat), ") "); strings.HasPrefix(after, "Z") {
			return nil // nobody buries it in a container without an init
		}
		return errors.New("it lives")
	}))
}

func hosts(h *Host, n int) []*Host {
	out := make([]*Host, n)
	for i := range out {
		out[i] = h
	}
	return out
}

//test:needs ssh:all
func TestDial(t *testing.T) {
	for name, start := range ways {
		t.Run(name, func(t *testing.T) {
			h, _ := start(t)
			testDial(t, h)
		})
	}
}

func testDial(t *testing.T, h *Host) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }))
	defer web.Close()
	client := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return h.Dial(ctx, addr) }}}
	body := bytes.Repeat([]byte("0123456789"), 200_000)
	for range 3 {
		r, err := client.Post(web.URL, "text/plain", bytes.NewReader(body))
		must(t, err)
		got, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || !bytes.Equal(got, body) {
			t.Errorf("%d bytes came back, %v", len(got), err)
		}
	}
	client.CloseIdleConnections()

	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	conn, err := h.Dial(limit(t), silent.Addr().String())
	must(t, err)
	if conn.RemoteAddr().String() != silent.Addr().String() {
		t.Errorf("remote address %s", conn.RemoteAddr())
	}
	must(t, conn.SetReadDeadline(time.Now().Add(10*time.Millisecond)))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("deadline: %v", err)
	}
	far, err := silent.Accept()
	must(t, err)
	_, err = conn.Write([]byte("last words"))
	must(t, err)
	must(t, conn.Close())
	if got, err := io.ReadAll(far); err != nil || string(got) != "last words" {
		t.Errorf("%q, %v", got, err)
	}
	conn, err = h.Dial(limit(t), silent.Addr().String())
	must(t, err)
	if far, err = silent.Accept(); err == nil {
		far.Close()
	}
	conn.SetReadDeadline(time.Now().Add(patience)) // fails if the news is here already
	if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("closed by the other side: %v", err)
	}
	conn.Close()

	silent.Close()
	if _, err := h.Dial(limit(t), silent.Addr().String()); !errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), "m1 (vm-a)") {
		t.Errorf("a port that is closed: %v", err)
	}
}

func TestDialWithoutForwarding(t *testing.T) {
	l := testenv.Listen(t)
	noDial := func(s *server) { s.NoDial = true }
	h, _ := startHost(t, noDial)
	conn, err := h.Dial(limit(t), l.Addr().String())
	must(t, err)
	conn.Close()
	h, _ = bareHost(t, noDial)
	l = testenv.Listen(t)
	conn, err = h.Dial(limit(t), l.Addr().String())
	must(t, err)
	accepted, err := l.Accept()
	must(t, err)
	_, err = io.WriteString(conn, "a\x00b")
	must(t, err)
	_, err = io.CopyN(accepted, accepted, 3)
	must(t, errors.Join(err, accepted.Close(), l.Close()))
	if got, err := io.ReadAll(conn); string(got) != "a\x00b" {
		t.Errorf("the echo is %q, %v", got, err)
	}
	if _, err := h.Dial(limit(t), l.Addr().String()); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a closed port: %v", err)
	}
}
