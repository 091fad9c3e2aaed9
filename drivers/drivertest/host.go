package drivertest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// host: the contract of lab.Host.
func (s *suite) host(t *testing.T, c *lab.Cluster) {
	h := c.Hosts()[0]

	t.Run("arguments", func(t *testing.T) {
		args := []string{"plain", "two words", "", "'single'", `"double"`, "line\nbreak", "$HOME", "`id`", "*", `back\slash`, "smörgås"}
		out, err := h.Run(limit(t), lab.Cmd{Argv: append([]string{"printf", "<%s>"}, args...)})
		must(t, err)
		if want := "<" + strings.Join(args, "><") + ">"; string(out.Stdout) != want {
			t.Errorf("got %q, want %q", out.Stdout, want)
		}
	})
	t.Run("environment", func(t *testing.T) {
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", `printf '%s|%s' "$DRILL" "$(pwd)"; printf oops >&2`}, Env: []string{"DRILL=a b"}})
		must(t, err)
		if want := "a b|" + h.Dir(); string(out.Stdout) != want || string(out.Stderr) != "oops" {
			t.Errorf("got %q and %q, want %q", out.Stdout, out.Stderr, want)
		}
		out, err = h.Run(limit(t), lab.Cmd{Argv: []string{"pwd"}, Dir: "/"})
		if err != nil || strings.TrimSpace(string(out.Stdout)) != "/" {
			t.Errorf("in another directory: %q, %v", out.Stdout, err)
		}
	})
	t.Run("input", func(t *testing.T) {
		in := bytes.Repeat([]byte("0123456789"), 100_000)
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"cat"}, Stdin: bytes.NewReader(in)})
		if err != nil || !bytes.Equal(out.Stdout, in) {
			t.Errorf("%d bytes of %d came back, %v", len(out.Stdout), len(in), err)
		}
	})
	t.Run("input that never ends", func(t *testing.T) {
		ctx := limit(t)
		in, open := io.Pipe()
		context.AfterFunc(ctx, func() { _ = open.Close() })
		_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", "exit 7"}, Stdin: in})
		var exit *lab.ExitError
		if !errors.As(err, &exit) || exit.Code != 7 || ctx.Err() != nil {
			t.Errorf("a command that has ended: %v; the context: %v", err, ctx.Err())
		}
	})
	t.Run("input that breaks", func(t *testing.T) {
		in := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(errors.New("bad sector")))
		if _, err := h.Run(limit(t), lab.Cmd{Argv: []string{"cat"}, Stdin: in}); err == nil {
			t.Error("half of the input was taken for all of it")
		}
	})
	t.Run("output that is taken slowly", func(t *testing.T) {
		var got slowWriter
		_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "printf first; sleep 0.2; printf ' last'"}, Stdout: &got})
		if err != nil || string(got) != "first last" {
			t.Errorf("got %q, %v", got, err)
		}
	})
	t.Run("exit", func(t *testing.T) {
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "echo said; echo why >&2; exit 7"}})
		var exit *lab.ExitError
		if !errors.As(err, &exit) || exit.Code != 7 || exit.Host != h.Name() || string(out.Stdout) != "said\n" || exit.Text() != "why\n\nsaid" {
			t.Errorf("got %#v and %q", err, out.Stdout)
		}
		_, err = h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "kill -TERM $$"}})
		if !errors.As(err, &exit) || exit.Code != -1 || exit.Signal == "" {
			t.Errorf("killed: got %#v", err)
		}
		_, err = h.Run(limit(t), lab.Cmd{Argv: []string{"no-such-command"}})
		if err == nil {
			t.Error("a command that does not exist ran")
		}
	})
	t.Run("tools", func(t *testing.T) {
		for _, tool := range []string{"etcdctl", "etcdutl"} {
			out, err := h.Run(limit(t), lab.Cmd{Argv: []string{tool, "version"}})
			if err != nil || !strings.Contains(string(out.Stdout), tool+" version") {
				t.Errorf("%s: %q, %v", tool, out.Stdout, err)
			}
		}
	})
	t.Run("end of context", func(t *testing.T) {
		ctx, cancel := context.WithCancel(limit(t))
		ended := make(chan error, 1)
		go func() {
			_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", "sleep 600 & echo $! >child.new; mv child.new child; wait"}})
			ended <- err
		}()
		var pid string
		until(t, "the child", func(ctx context.Context) error {
			data, err := lab.ReadFile(ctx, h, "child")
			pid = strings.TrimSpace(string(data))
			return err
		})
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the context's error", err)
		}
		until(t, "the whole group to be killed", func(ctx context.Context) error {
			_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", "kill -0 " + pid}})
			if err == nil {
				return errors.New("the child lives")
			}
			return nil
		})
	})
	t.Run("files", func(t *testing.T) {
		ctx := limit(t)
		if _, err := lab.ReadFile(ctx, h, "not/there"); !isNotExist(err) {
			t.Errorf("get: %v, want fs.ErrNotExist", err)
		}
		must(t, lab.WriteFile(ctx, h, "some/where/file", 0o640, []byte("one")))
		must(t, lab.WriteFile(ctx, h, path.Join(h.Dir(), "some/where/file"), 0o400, []byte("two")))
		data, err := lab.ReadFile(ctx, h, "some/where/file")
		if err != nil || string(data) != "two" {
			t.Errorf("get: %q, %v", data, err)
		}
		whole := filepath.Join(t.TempDir(), "whole")
		must(t, os.WriteFile(whole, bytes.Repeat([]byte("large"), 1<<20), 0o600))
		must(t, lab.UploadFile(ctx, h, "some/where/large", 0o400, whole))
		if data, err := lab.ReadFile(ctx, h, "some/where/large"); err != nil || !bytes.Equal(data, bytes.Repeat([]byte("large"), 1<<20)) {
			t.Errorf("get of what was uploaded: %d bytes, %v", len(data), err)
		}
		if err := h.Get(ctx, "some/where/large", full{}); !errors.Is(err, errFull) {
			t.Errorf("download to where nothing can be written: %v, want %v", err, errFull)
		}
		if err := lab.UploadFile(ctx, h, "some/where/none", 0o400, whole+".none"); !isNotExist(err) {
			t.Errorf("upload of nothing: %v, want fs.ErrNotExist", err)
		}
		out, err := h.Run(ctx, lab.Cmd{Argv: []string{"ls", "-ldn", "some/where", "some/where/file"}})
		must(t, err)
		for want, line := range map[string]string{"drwx------": strings.Split(string(out.Stdout), "\n")[0], "-r--------": strings.Split(string(out.Stdout), "\n")[1]} {
			if !strings.HasPrefix(line, want) {
				t.Errorf("%q, want mode %s", line, want)
			}
		}
		// A put that cannot be leaves nothing lying about.
		if err := lab.WriteFile(ctx, h, "some/where", 0o600, []byte("x")); err == nil {
			t.Error("a directory was replaced by a file")
		}
		out, err = h.Run(ctx, lab.Cmd{Argv: []string{"ls", "-A", "some"}})
		if err != nil || string(out.Stdout) != "where\n" {
			t.Errorf("left behind: %q, %v", out.Stdout, err)
		}
	})
	t.Run("whole or not at all", func(t *testing.T) { WholeFiles(t, h) })
	t.Run("dial", func(t *testing.T) {
		u, err := url.Parse(c.Nodes[0].Etcd.HealthURL)
		must(t, err)
		conn, err := h.Dial(limit(t), u.Host)
		must(t, err)
		conn.Close()
		if _, err := h.Dial(limit(t), "127.0.0.1:1"); !errors.Is(err, syscall.ECONNREFUSED) { // where nothing listens
			t.Errorf("a port that is closed: %v, want ECONNREFUSED", err)
		}
		status, _, err := etcd.Health(limit(t), c.Nodes[0], "/livez")
		if err != nil || status != http.StatusOK {
			t.Errorf("health: %d, %v", status, err)
		}
		// The hosts reach each other's members by Addr, where etcd listens for peers.
		u, err = url.Parse(c.Nodes[1].Etcd.PeerURL)
		must(t, err)
		conn, err = h.Dial(limit(t), u.Host)
		must(t, err)
		conn.Close()
		// A member takes peers only from addresses that their certificates name:
		// it is the host that dials.
		if c.TLS == nil {
			return
		}
		for _, m := range c.Nodes[:2] {
			who, err := etcd.Peer(limit(t), m)
			must(t, err)
			r, err := etcd.Call(limit(t), c.Nodes[0], etcd.PeerPort, who)
			must(t, err)
			if !r.Accepted {
				t.Errorf("%s at the peer port of %s: %s", m.Name, c.Nodes[0].Name, r)
			}
		}
	})
}

// WholeFiles replaces a file of a host again and again. A reader gets one content
// or the other, never a part.
func WholeFiles(t *testing.T, h lab.Host) {
	t.Helper()
	ctx, size := limit(t), 1<<20
	must(t, lab.WriteFile(ctx, h, "blob", 0o600, bytes.Repeat([]byte{'a'}, size)))
	written := make(chan error, 1)
	go func() {
		for i := range 20 {
			if err := lab.WriteFile(ctx, h, "blob", 0o600, bytes.Repeat([]byte{byte('a' + i)}, size)); err != nil {
				written <- err
				return
			}
		}
		written <- nil
	}()
	for done := false; !done; {
		select {
		case err := <-written:
			must(t, err)
			done = true
		default:
		}
		data, err := lab.ReadFile(ctx, h, "blob")
		must(t, err)
		if len(data) != size || bytes.Count(data, data[:1]) != size {
			t.Fatalf("read part of a file: %d bytes", len(data))
		}
	}
}

// full takes nothing.
type full struct{}

var errFull = errors.New("full")

func (full) Write([]byte) (int, error) { return 0, errFull }

// slowWriter takes its first bytes later than drivers wait for the output of a command that has ended.
type slowWriter []byte

func (w *slowWriter) Write(p []byte) (int, error) {
	if len(*w) == 0 {
		time.Sleep(1500 * time.Millisecond)
	}
	*w = append(*w, p...)
	return len(p), nil
}
