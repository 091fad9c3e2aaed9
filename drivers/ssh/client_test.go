package ssh

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/drivertest"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

//test:needs ssh:all
func TestConnectionLost(t *testing.T) {
	eachWay(t, func(t *testing.T, h *Host, s *server) {
		testLost(t, h, s.Cut)
		if n := s.Logins.Load(); n != 3 {
			t.Errorf("%d logins, want one, and one after each cut", n)
		}
	})
}

// testLost cuts the connection under commands: they fail, they end on the
// host, and the next one works.
func testLost(t *testing.T, h *Host, cut func()) {
	for name, in := range map[string]io.Reader{"without input": nil, "with input": strings.NewReader("some\n")} {
		file := filepath.Join(h.Dir(), "lost "+name)
		ended := make(chan error, 1)
		go func() {
			_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", `trap "" TERM HUP INT PIPE; sleep 600 & echo $! >"$1.new"; mv "$1.new" "$1"; cat; wait; touch "$1.whole"`, "sh", file}, Stdin: in})
			ended <- err
		}()
		pid := drivertest.AwaitPID(t, testenv.Host{}, file)
		cut()
		err := <-ended
		var exit *lab.ExitError
		if !errors.Is(err, errLost) || errors.As(err, &exit) || !strings.Contains(err.Error(), h.String()) || !strings.Contains(err.Error(), "sleep 600") {
			t.Errorf("%s: got %v", name, err)
		}
		drivertest.AwaitEnd(t, testenv.Host{}, pid)
		if got := run(t, h, "echo", "again"); got != "again\n" {
			t.Errorf("%s: got %q", name, got)
		}
		left, _ := filepath.Glob(file + ".whole")
		if left != nil {
			t.Errorf("%s: the command went on", name)
		}
	}
}

func TestSilentServer(t *testing.T) {
	s := newServer(t)
	n := newNetwork(false)
	n.every, n.within = 20*time.Millisecond, time.Second
	h := hostAt(t, s.login(), n, SudoNo)
	run(t, h, "true")
	s.Frozen.Store(true)
	_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"true"}})
	if !errors.Is(err, errLost) || !strings.Contains(err.Error(), "no answer") {
		t.Errorf("got %v", err)
	}
	s.Frozen.Store(false)
	run(t, h, "true")

	// What hangs in the middle says where it was: cut short by the watch over the
	// connection, or by its own deadline. Nothing tells when its words have come
	// through, so it gets more time until they have.
	for name, hang := range map[string]func(after time.Duration) error{
		"no answer": func(after time.Duration) error {
			started := filepath.Join(h.Dir(), rand.Text())
			ended := make(chan error, 1)
			go func() {
				_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", `echo half way; touch "$1"; exec sleep 600`, "sh", started}})
				ended <- err
			}()
			for _, err := os.Stat(started); err != nil; _, err = os.Stat(started) {
				select {
				case err := <-ended:
					return err
				case <-time.After(time.Millisecond):
				}
			}
			time.Sleep(after)
			s.Frozen.Store(true)
			defer s.Frozen.Store(false)
			return <-ended
		},
		"deadline exceeded": func(after time.Duration) error {
			ctx, cancel := context.WithTimeout(limit(t), after)
			defer cancel()
			_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", "echo half way; exec sleep 600"}})
			return err
		},
	} {
		after := 100 * time.Millisecond
		must(t, lab.Until(limit(t), name+", with its last words", func(context.Context) error {
			err := hang(after)
			after *= 2
			for _, says := range []string{"m1 (vm-a): sh -c", "sleep 600", name, "its last output: half way"} {
				if !strings.Contains(fmt.Sprint(err), says) {
					return fmt.Errorf("got %v, want it to say %q", err, says)
				}
			}
			return nil
		}))
	}

	// A command that never says anything is no reason to give up.
	if _, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sleep", "0.5"}}); err != nil {
		t.Error(err)
	}
}

func TestNobodyThere(t *testing.T) {
	s := newServer(t)
	s.Stop()
	h := hostAt(t, s.login(), newNetwork(false), SudoNo)
	if err := h.Connect(limit(t)); err == nil || !strings.Contains(err.Error(), "refused") || !strings.Contains(err.Error(), "m1 (vm-a): root@127.0.0.1:") {
		t.Errorf("got %v", err)
	}

	// A silent server is given up after a while, and sooner when the caller's context ends.
	mute := testenv.Listen(t)
	l := s.login()
	l.Port = mute.Addr().(*net.TCPAddr).Port
	n := newNetwork(false)
	n.hop = 200 * time.Millisecond
	h = hostAt(t, l, n, SudoNo)
	short, cancel := context.WithTimeout(limit(t), 20*time.Millisecond)
	defer cancel()
	if err := h.Connect(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
	if err := h.Connect(limit(t)); err == nil || !strings.Contains(err.Error(), "no login within") {
		t.Errorf("got %v", err)
	}
	h.Close()
	if err := h.Connect(limit(t)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed: %v", err)
	}

	// A login in the making ends with the power of the host.
	another := testenv.Listen(t)
	l.Port = another.Addr().(*net.TCPAddr).Port
	h = hostAt(t, l, newNetwork(false), SudoNo)
	ended := make(chan error)
	go func() { ended <- h.Connect(limit(t)) }()
	accepted, err := another.Accept()
	must(t, err)
	defer func() { _ = accepted.Close() }() // or else the garbage collector may close it early
	h.config.Power.Off, h.config.Power.On = []string{"true"}, []string{"true"}
	must(t, h.PowerOff(limit(t)))
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "power was switched off") {
		t.Errorf("got %v", err)
	}
}

func TestLoginIsSharedAndMadeAgain(t *testing.T) {
	h, s := startHost(t)
	must(t, Each(limit(t), hosts(h, 20), func(ctx context.Context, h *Host) error { return h.Connect(ctx) }))
	if n := s.Logins.Load(); n != 1 {
		t.Errorf("%d logins for one host", n)
	}
}

func TestServerWithoutCommands(t *testing.T) {
	s := newServer(t, func(s *server) { s.NoExec = true })
	h := hostAt(t, s.login(), newNetwork(false), SudoAuto)
	if err := h.Connect(limit(t)); err == nil || !strings.Contains(err.Error(), "commands do not") {
		t.Errorf("got %v", err)
	}
}

func TestJumps(t *testing.T) {
	first, second, last := newServer(t, func(s *server) { s.NoExec = true }), newServer(t), newServer(t)
	n := newNetwork(false)
	// Only the first one can be reached from here.
	n.dial = func(ctx context.Context, _, addr string) (net.Conn, error) {
		if addr != first.Addr().String() {
			return nil, fmt.Errorf("no way to %s", addr)
		}
		var d net.Dialer
		return d.DialContext(ctx, "tcp", addr)
	}
	l := last.login()
	l.Jump = []Login{first.login(), second.login()}
	h := hostAt(t, l, n, SudoNo)
	if got := run(t, h, "echo", "far"); got != "far\n" {
		t.Errorf("got %q", got)
	}
	// Another host behind the same jump hosts uses the same connections.
	l2 := second.login()
	l2.Jump = l.Jump[:1]
	other := hostAt(t, l2, n, SudoNo)
	run(t, other, "true")
	if a, b, c := first.Logins.Load(), second.Logins.Load(), last.Logins.Load(); a != 1 || b != 2 || c != 1 {
		t.Errorf("%d, %d and %d logins, want 1, 2 and 1", a, b, c)
	}
	testLost(t, h, first.Cut)

	second.Stop()
	second.Cut()
	must(t, lab.Until(limit(t), "the way to be gone", func(context.Context) error {
		if h.client.cur.life.Err() == nil {
			return errors.New("not yet")
		}
		return nil
	}))
	if err := h.Connect(limit(t)); err == nil || !strings.Contains(err.Error(), "m1 (vm-a)") || !strings.Contains(err.Error(), "jump host") || !strings.Contains(err.Error(), second.Addr().String()) {
		t.Errorf("got %v", err)
	}

	shut := newServer(t, func(s *server) { s.NoDial = true })
	l.Jump = []Login{shut.login()}
	if err := hostAt(t, l, newNetwork(false), SudoNo).Connect(limit(t)); err == nil || !strings.Contains(err.Error(), "AllowTcpForwarding") {
		t.Errorf("got %v", err)
	}
}

func TestHangingSudoIsNotBlamedOnSudoers(t *testing.T) {
	s := newServer(t, faking("sudo", "while echo; do sleep 0.1; done"))
	n := newNetwork(false)
	for n.hop = 500 * time.Millisecond; ; n.hop *= 2 { // until the steps before sudo have had enough time
		said := fmt.Sprint(hostAt(t, s.login(), n, SudoYes).Connect(limit(t)))
		if strings.Contains(said, "/etc/hosts") {
			return
		}
		if n.hop > 10*time.Second {
			t.Fatalf("%s, want advice about /etc/hosts", said)
		}
	}
}

func TestSudo(t *testing.T) {
	works := faking("sudo", `[ "$1" = -n ] || exit 9
shift
while [ "${1#-}" != "$1" ]; do shift; done
SUDO=1 exec "$@"
`)
	asks := faking("sudo", "echo 'sudo: a password is required' >&2\nexit 1\n")
	user := faking("sudo", "SUDO=1 exec \"$4\"\n") // not called
	says := func(sudo Sudo, change ...func(*server)) (string, error) {
		s := newServer(t, change...)
		h := hostAt(t, s.login(), newNetwork(false), sudo)
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", `printf "$SUDO"`}})
		if err == nil {
			err = lab.WriteFile(limit(t), h, "file", 0o600, nil)
		}
		return string(out.Stdout), err
	}
	notRoot := faking("id", "echo 1000")
	if got, err := says(SudoYes, works); got != "1" || err != nil {
		t.Errorf("asked for: %q, %v", got, err)
	}
	if got, err := says(SudoAuto, works, notRoot); got != "1" || err != nil {
		t.Errorf("not root: %q, %v", got, err)
	}
	if got, err := says(SudoNo, user, notRoot); got != "" || err != nil {
		t.Errorf("not wanted: %q, %v", got, err)
	}
	if _, err := says(SudoYes, asks); err == nil || !strings.Contains(err.Error(), "a password is required") || !strings.Contains(err.Error(), "NOPASSWD") || !strings.Contains(err.Error(), "m1") {
		t.Errorf("asks for a password: %v", err)
	}
	if os.Getuid() == 0 {
		if got, err := says(SudoAuto, user); got != "" || err != nil {
			t.Errorf("root: %q, %v", got, err)
		}
	}
	_, err := says(SudoAuto, faking("sudo", ""), faking("id", "echo Welcome; echo 0"))
	ruletest.Phrases(t)("a shell that talks", err, "Welcome", "startup file")
}
