package gateway

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// until waits for something that happens in another goroutine.
func until(t *testing.T, what string, try func() error) {
	t.Helper()
	testenv.Until(t, 30*time.Second, what, func(context.Context) error { return try() })
}

// fake is a member that is well and answers each line with its name, unless it is silent.
type fake struct {
	name       string
	l          net.Listener
	silent     atomic.Bool
	leaderless atomic.Bool  // it answers, but its health is bad
	refusals   atomic.Int64 // how often it has said so
}

func newFake(t *testing.T, name string) *fake {
	f := &fake{name: name, l: testenv.Listen(t)}
	go f.serve()
	return f
}

func (f *fake) serve() {
	for {
		c, err := f.l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			for lines := bufio.NewScanner(c); lines.Scan(); {
				switch {
				case f.silent.Load():
				case f.leaderless.Load() && strings.HasPrefix(lines.Text(), "GET /health"):
					f.refusals.Add(1)
					_, _ = fmt.Fprint(c, "HTTP/1.0 503 Service Unavailable\r\n\r\n")
					return
				case strings.HasPrefix(lines.Text(), "GET /health"):
					fmt.Fprint(c, "HTTP/1.0 200 OK\r\n\r\n")
					return
				default:
					fmt.Fprintln(c, f.name)
				}
			}
		}()
	}
}

// client is a connection that was opened once.
type client struct {
	net.Conn
	in *bufio.Reader
}

func dial(address string) (client, error) {
	c, err := net.Dial("tcp", address)
	return client{c, bufio.NewReader(c)}, err
}

// ask returns the name of the member at the other end.
func (c client) ask() (string, error) {
	c.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := fmt.Fprintln(c, "who?"); err != nil {
		return "", err
	}
	name, err := c.in.ReadString('\n')
	return strings.TrimSpace(name), err
}

func configure(t *testing.T, file string, c Config) {
	t.Helper()
	data, err := json.Marshal(c)
	testenv.Must(t, err)
	testenv.Must(t, os.WriteFile(file+".new", data, 0o600))
	testenv.Must(t, os.Rename(file+".new", file))
}

// A gateway that is started while the member runs takes the port when the member ends, and
// gives it back without cutting a connection.
func TestPortChangesHands(t *testing.T) {
	own, other := newFake(t, "own"), newFake(t, "other")
	address := own.l.Addr().String()
	file := filepath.Join(t.TempDir(), "gateway.json")
	configure(t, file, Config{Listen: []string{address}, To: []string{other.l.Addr().String()}})
	ended := make(chan error, 1)
	go func() { ended <- Run(t.Context(), file) }()

	before, err := dial(address)
	testenv.Must(t, err)
	if name, err := before.ask(); name != "own" {
		t.Fatalf("before the member ends, %q answers, %v", name, err)
	}
	own.l.Close()
	var c client
	until(t, "the gateway to take over", func() (err error) {
		c, err = dial(address)
		return err
	})
	if name, err := c.ask(); name != "other" {
		t.Fatalf("behind the gateway, %q answers, %v", name, err)
	}

	configure(t, file, Config{To: []string{other.l.Addr().String()}})
	var again net.Listener
	until(t, "the port to be free", func() (err error) {
		again, err = net.Listen("tcp", address)
		return err
	})
	defer again.Close()
	if name, err := c.ask(); name != "other" {
		t.Errorf("the open connection: %q, %v", name, err)
	}
	c.Close()
	if err := <-ended; err != nil {
		t.Errorf("the gateway has nothing to do any more: %v", err)
	}
}

// startWithTwo starts a gateway to the members a and b.
func startWithTwo(t *testing.T) (address string, members map[string]*fake) {
	t.Helper()
	members = map[string]*fake{"a": newFake(t, "a"), "b": newFake(t, "b")}
	address = testenv.FreeAddresses(t, 1)[0]
	file := filepath.Join(t.TempDir(), "gateway.json")
	configure(t, file, Config{Listen: []string{address}, To: []string{members["a"].l.Addr().String(), members["b"].l.Addr().String()}})
	go func() { _ = Run(t.Context(), file) }()
	return address, members
}

// During an election no member is well, so a client may be led to the one that is cut off. It must not stay there.
func TestConnectionMadeDuringAnElection(t *testing.T) {
	address, members := startWithTwo(t)
	for _, m := range members {
		m.leaderless.Store(true)
	}
	awaitRefusals(t, members["a"])
	awaitRefusals(t, members["b"])

	c, err := dial(address)
	testenv.Must(t, err)
	alone, err := c.ask()
	testenv.Must(t, err)
	awaitRefusals(t, members[alone])
	if _, err := c.ask(); err != nil {
		t.Fatalf("the connection was cut, though no member is better: %v", err)
	}

	for name, m := range members {
		m.leaderless.Store(name == alone)
	}
	until(t, "the connection to be cut", func() error {
		if name, err := c.ask(); err == nil {
			return errors.New("it still leads to " + name)
		}
		return nil
	})
}

// awaitRefusals waits until the gateway has seen more failures of a member than it tolerates.
func awaitRefusals(t *testing.T, m *fake) {
	t.Helper()
	m.refusals.Store(0)
	until(t, "the gateway to ask "+m.name, func() error {
		if n := m.refusals.Load(); n <= tolerated {
			return fmt.Errorf("it has asked %d times", n)
		}
		return nil
	})
}

// The connections to a member that is silent are cut, and the next one leads to another.
func TestSilentMember(t *testing.T) {
	address, members := startWithTwo(t)

	var c client
	until(t, "the gateway", func() (err error) {
		c, err = dial(address)
		return err
	})
	first, err := c.ask()
	testenv.Must(t, err)
	members[first].silent.Store(true)
	if name, err := c.ask(); err == nil {
		t.Errorf("%q has answered, though %s is silent", name, first)
	} else if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection to a silent member stays open")
	}
	for range 4 {
		c, err := dial(address)
		testenv.Must(t, err)
		if name, err := c.ask(); name == first || err != nil {
			t.Errorf("a new connection leads to %q, %v", name, err)
		}
	}
}

func TestBadConfig(t *testing.T) {
	file := filepath.Join(t.TempDir(), "gateway.json")
	if err := Run(t.Context(), file); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without a file: %v", err)
	}
	for text, want := range map[string]string{"{": "unexpected end", `{"cert": "/none"}`: "no such file"} {
		testenv.Must(t, os.WriteFile(file, []byte(text), 0o600))
		if err := Run(t.Context(), file); err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
