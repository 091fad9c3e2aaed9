package ssh

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
	s := newServer(t, change...)
	return hostAt(t, s.login(), newNetwork(false), SudoNo), s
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

func hosts(h *Host, n int) []*Host { return slices.Repeat([]*Host{h}, n) }

//test:needs ssh:all
func TestDial(t *testing.T) {
	eachWay(t, testDial)
}

func testDial(t *testing.T, h *Host, _ *server) {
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

	silent := testenv.Listen(t)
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
	var farErr error
	var heard []byte
	var reading sync.WaitGroup
	reading.Go(func() { heard, farErr = io.ReadAll(far) })
	_, err = conn.Write(body)
	must(t, errors.Join(err, conn.Close()))
	if reading.Wait(); farErr != nil || !bytes.Equal(heard, body) {
		t.Errorf("%d bytes of %d arrived before the close: %v", len(heard), len(body), farErr)
	}

	conn, err = h.Dial(limit(t), silent.Addr().String())
	must(t, err)
	far, err = silent.Accept()
	must(t, err)
	_, err = io.WriteString(far, "bye")
	must(t, errors.Join(err, far.Close()))
	conn.SetReadDeadline(time.Now().Add(patience)) // fails if the news is here already
	if got, err := io.ReadAll(conn); err != nil || string(got) != "bye" {
		t.Errorf("closed by the other side: %q, %v", got, err)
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
