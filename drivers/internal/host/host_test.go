package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/etcdrill/etcdrill/drivers/drivertest"
	"github.com/etcdrill/etcdrill/drivers/internal/proxy"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// serving is a process that serves a directory of this machine, as one on a host does.
type serving struct {
	t       *testing.T
	dir     string
	silence time.Duration
	frozen  atomic.Bool // nothing gets through any more, silently

	mu    sync.Mutex
	conns []io.Closer
	all   sync.WaitGroup
}

func (s *serving) start(context.Context) (*Process, error) {
	in, toServer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	fromServer, out, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	s.all.Go(func() {
		if err := serve(s.dir, in, out, s.silence); err != nil {
			s.t.Errorf("serve: %v", err)
		}
		in.Close()
		out.Close()
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = append(s.conns, toServer, fromServer)
	return &Process{Stdin: wire{toServer, s}, Stdout: wire{fromServer, s}, Stderr: &Tail{}}, nil
}

// end closes the connections and waits until the servers are done.
func (s *serving) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.conns {
		c.Close()
	}
	s.conns = nil
	s.all.Wait()
}

// wire is one end of a connection. While the network is silent, nothing that is done
// here is noticed on the host.
type wire struct {
	*os.File
	serving *serving
}

func (w wire) Write(p []byte) (int, error) {
	if w.serving.frozen.Load() {
		return len(p), nil
	}
	return w.File.Write(p)
}

func (w wire) Close() error {
	if w.serving.frozen.Load() {
		return nil
	}
	return w.File.Close()
}

// served makes a host that is a directory of this machine.
func served(t *testing.T) (*Host, *serving) {
	t.Helper()
	t.Setenv("PATH", os.Getenv("PATH")) // restores it
	s := &serving{t: t, dir: t.TempDir(), silence: silence}
	t.Cleanup(s.end)
	return New(Options{Name: "m1", Addr: "192.0.2.1", Dir: s.dir, Start: s.start}), s
}

func limit(t *testing.T) context.Context { return testenv.Within(t, time.Minute) }

// What every lab.Host has to do is tried where such a process serves a host over ssh:
// TestRun, TestFiles and TestDial of drivers/ssh. Here is what takes both ends.

func TestServedRefusals(t *testing.T) {
	h, _ := served(t)
	for name, c := range map[string]lab.Cmd{
		"no command":            {},
		"no such command":       {Argv: []string{"no-such-command"}},
		"no such directory":     {Argv: []string{"true"}, Dir: "/no/such/directory"},
		"command is no program": {Argv: []string{h.Dir()}},
	} {
		_, err := h.Run(limit(t), c)
		if exit := new(lab.ExitError); err == nil || errors.As(err, &exit) {
			t.Errorf("%s: %v, want an error that is no exit", name, err)
		}
	}
}

// group starts a command that starts another, and returns when both run, with
// the pid of the other.
func group(t *testing.T, h *Host, ctx context.Context) (pid int, ended <-chan error) {
	t.Helper()
	done := make(chan error, 1)
	go func() {
		_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", "sleep 600 & echo $! >child.new; mv child.new child; wait"}})
		done <- err
	}()
	return drivertest.AwaitPID(t, h, "child"), done
}

// A process on a host whose caller is silent ends what it runs, and itself.
func TestServedCommandIsKilledBySilence(t *testing.T) {
	h, s := served(t)
	s.silence = 50 * time.Millisecond
	pid, ended := group(t, h, limit(t))
	s.frozen.Store(true)
	drivertest.AwaitEnd(t, testenv.Host{}, pid)
	s.all.Wait()
	s.frozen.Store(false)
	s.end()
	if err := <-ended; err == nil {
		t.Error("the command ended well")
	}
	if _, err := h.Run(limit(t), lab.Cmd{Argv: []string{"true"}}); err != nil {
		t.Errorf("after that: %v", err)
	}
}

// A command never takes half of its input for all of it, however long it is until it is
// killed.
func TestServedInputIsCut(t *testing.T) {
	h, _ := served(t)
	head, err := encodeHead(command{Argv: []text{"sh", "-c", "cat; echo whole >whole"}})
	testenv.Must(t, err)
	ctx, kill := context.WithCancel(limit(t))
	input := io.MultiReader(bytes.NewReader(head), strings.NewReader("half"), iotest.ErrReader(io.ErrUnexpectedEOF))
	s := &server{dir: h.Dir()}
	time.AfterFunc(200*time.Millisecond, kill)
	s.run(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, pathRun, input))
	if _, err := os.Stat(filepath.Join(h.Dir(), "whole")); err == nil {
		t.Error("the command took half of its input for the whole")
	}
}

// A killed etcdrill leaves no command behind, and the next one finds a host
// that answers.
func TestServedCommandIsKilledWithItsConnection(t *testing.T) {
	h, s := served(t)
	pid, ended := group(t, h, limit(t))
	s.end()
	var exit *lab.ExitError
	if err := <-ended; err == nil || errors.As(err, &exit) {
		t.Errorf("got %v, want an error that says that the end is not known", err)
	}
	drivertest.AwaitEnd(t, testenv.Host{}, pid)
	if _, err := h.Run(limit(t), lab.Cmd{Argv: []string{"true"}}); err != nil {
		t.Errorf("after that: %v", err)
	}
}

// Half a file is none.
func TestServedPutIsCanceled(t *testing.T) {
	h, _ := served(t)
	ctx := limit(t)
	half, cancel := context.WithCancel(ctx)
	r, w := io.Pipe()
	putting := make(chan error, 1)
	go func() { putting <- h.Put(half, "half", 0o600, r) }()
	_, err := w.Write([]byte("the first half"))
	testenv.Must(t, err)
	cancel()
	if err := <-putting; !errors.Is(err, context.Canceled) {
		t.Errorf("put: %v, want the context's error", err)
	}
	w.Close()
	testenv.Must(t, lab.Until(ctx, "nothing to be left of it", func(context.Context) error {
		left, err := filepath.Glob(filepath.Join(h.Dir(), "*half*"))
		temp, terr := filepath.Glob(filepath.Join(h.Dir(), ".new-*"))
		if len(left)+len(temp) > 0 {
			err = fmt.Errorf("%v %v", left, temp)
		}
		return errors.Join(err, terr)
	}))
}

// The context is only about dialing.
func TestServedDial(t *testing.T) {
	h, _ := served(t)
	l := testenv.Listen(t)
	go func() { _ = proxy.Serve(l, proxy.Echo) }()
	dialing, cancel := context.WithCancel(limit(t))
	c, err := h.Dial(dialing, l.Addr().String())
	testenv.Must(t, err)
	cancel()
	_, err = io.WriteString(c, "hello")
	testenv.Must(t, err)
	said := make([]byte, 5)
	if _, err := io.ReadFull(c, said); err != nil || string(said) != "hello" {
		t.Errorf("heard %q, %v", said, err)
	}
	testenv.Must(t, c.Close())

	if _, err := h.Dial(limit(t), "no port"); err == nil {
		t.Error("no port: it was dialed")
	}
	if _, err := h.Dial(dialing, l.Addr().String()); !errors.Is(err, context.Canceled) {
		t.Errorf("a context that is over: %v", err)
	}
}

// Another program than Serve is told from it, and what it says is told.
func TestGreeting(t *testing.T) {
	says := func(said string, end bool) *Host {
		return New(Options{Name: "m1", Start: func(context.Context) (*Process, error) {
			r, w := io.Pipe()
			go func() {
				io.WriteString(w, said)
				if end {
					w.Close()
				}
			}()
			return &Process{Stdin: w, Stdout: r, Stderr: &Tail{buf: []byte("on stderr")}}, nil
		}})
	}
	for _, said := range []string{"", "etcd", "exec failed: no such file, at all."} {
		if err := says(said, true).Connect(limit(t)); !errors.Is(err, ErrNotServed) || !strings.Contains(err.Error(), said) || !strings.Contains(err.Error(), "on stderr") {
			t.Errorf("%q: %v", said, err)
		}
	}
	short, cancel := context.WithTimeout(limit(t), 10*time.Millisecond)
	defer cancel()
	if err := says("", false).Connect(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a silent one: %v", err)
	}
}

// slowLink takes its first bytes long after a short command has ended.
type slowLink struct{ *httptest.ResponseRecorder }

func (l slowLink) Write(p []byte) (int, error) {
	if l.Body.Len() == 0 {
		time.Sleep(1500 * time.Millisecond)
	}
	return l.ResponseRecorder.Write(p)
}

func TestOutputOverSlowLink(t *testing.T) {
	t.Parallel()
	head, err := encodeHead(command{Argv: []text{"sh", "-c", "printf first; sleep 0.2; printf last"}})
	if err != nil {
		t.Fatal(err)
	}
	link := slowLink{httptest.NewRecorder()}
	(&server{dir: t.TempDir()}).run(link, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", bytes.NewReader(head)))
	if got := link.Body.String(); !strings.Contains(got, "first") || !strings.Contains(got, "last") {
		t.Errorf("a part of the output is missing: %q", got)
	}
}
