package drivertest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path"
	"path/filepath"
	"strconv"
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

	Commands(t, h)
	Input(t, h)
	t.Run("output that is taken slowly", func(t *testing.T) {
		var got slowWriter
		_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "printf first; sleep 0.2; printf ' last'"}, Stdout: &got})
		if err != nil || string(got) != "first last" {
			t.Errorf("got %q, %v", got, err)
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
	t.Run("files", func(t *testing.T) { Files(t, h) })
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

// Commands is the contract of Run, with no more input than a line.
func Commands(t *testing.T, h lab.Host) {
	t.Run("arguments", func(t *testing.T) { passArguments(t, h) })
	t.Run("environment", func(t *testing.T) {
		out, err := h.Run(limit(t), lab.Cmd{
			Argv: []string{"sh", "-c", `printf '%s|%s|%s|%s' "$DRILL" "$EMPTY" "$(pwd)" "${PATH%%:*}"; printf oops >&2`},
			Env:  []string{"DRILL=a 'b'\n$c\xff", "EMPTY="},
		})
		must(t, err)
		if want := "a 'b'\n$c\xff||" + h.Dir() + "|" + h.Dir() + "/bin"; string(out.Stdout) != want || string(out.Stderr) != "oops" {
			t.Errorf("got %q and %q, want %q", out.Stdout, out.Stderr, want)
		}
		out, err = h.Run(limit(t), lab.Cmd{Argv: []string{"pwd"}, Dir: "/"})
		if err != nil || string(out.Stdout) != "/\n" {
			t.Errorf("in another directory: %q, %v", out.Stdout, err)
		}
		out, err = h.Run(limit(t), lab.Cmd{Argv: []string{"pwd"}, Dir: "."})
		if err != nil || string(out.Stdout) != h.Dir()+"\n" {
			t.Errorf("in a relative directory: %q, %v", out.Stdout, err)
		}
	})
	t.Run("exit", func(t *testing.T) {
		reportExits(t, h, nil)
		reportExits(t, h, strings.NewReader("some\n"))
		_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"no-such-command"}})
		if err == nil || !strings.Contains(err.Error(), "no-such-command") {
			t.Errorf("a command that does not exist: %v", err)
		}
		if _, err := h.Run(limit(t), lab.Cmd{}); err == nil {
			t.Error("no command ran")
		}
	})
	t.Run("end of context", func(t *testing.T) {
		killGroup(t, h, "child without input", nil)
		killGroup(t, h, "child with input", strings.NewReader("some\n"))
		ctx, cancel := context.WithCancel(limit(t))
		cancel()
		if _, err := h.Run(ctx, lab.Cmd{Argv: []string{"touch", "never"}}); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		if _, err := lab.ReadFile(limit(t), h, "never"); !isNotExist(err) {
			t.Errorf("a command ran although it was canceled: %v", err)
		}
	})
}

func passArguments(t *testing.T, h lab.Host) {
	args := []string{
		"plain", "two words", "", "'single'", `"double"`, "line\nbreak\n", "\ttab", "$HOME", "${x}", "$(id)", "`id`", "*", "?", "[a]",
		`back\slash`, `\n`, "smörgås 日本", "!bang", "#hash", "~", "-n", "--", "&", ";", "|", "<", ">", "(", ")", "{a,b}", "'", `'\''`,
		`"`, "%s", "a=b", "\x01\x7f\xff",
	}
	for i := range 200 {
		b := make([]byte, i%40)
		for j := range b {
			b[j] = byte(1 + rand.IntN(255))
		}
		args = append(args, string(b))
	}
	got := run(t, h, append([]string{"sh", "-c", `printf '%s\0' "$@"`, "sh"}, args...)...)
	if want := strings.Join(args, "\x00") + "\x00"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func reportExits(t *testing.T, h lab.Host, in io.Reader) {
	var exit *lab.ExitError
	for _, code := range []int{0, 7, 51, 102, 125, 127, 137, 153, 204, 255} {
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "echo said; echo why >&2; exit " + strconv.Itoa(code)}, Stdin: in})
		if code == 0 {
			must(t, err)
		} else if !errors.As(err, &exit) || exit.Code != code || exit.Signal != "" || exit.Host != h.Name() || exit.Text() != "why\n\nsaid" {
			t.Errorf("exit %d: got %#v", code, err)
		}
		if string(out.Stdout) != "said\n" || string(out.Stderr) != "why\n" {
			t.Errorf("exit %d: printed %q and %q", code, out.Stdout, out.Stderr)
		}
	}
	// Under nohup, commands would ignore HUP too. A process that listens for it passes on the default.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	for _, name := range []string{"TERM", "KILL", "HUP", "SEGV"} {
		_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "kill -" + name + " $$"}, Stdin: in})
		if !errors.As(err, &exit) || exit.Code != -1 || exit.Signal != "SIG"+name {
			t.Errorf("killed by %s: got %#v", name, err)
		}
	}
}

// killGroup cancels a command that has started another one, whose pid it writes into a file.
func killGroup(t *testing.T, h lab.Host, file string, in io.Reader) {
	ctx, cancel := context.WithCancel(limit(t))
	ended := make(chan error, 1)
	go func() {
		const script = `trap "" TERM HUP INT; sleep 600 & echo $! >"$1.new"; mv "$1.new" "$1"; wait`
		_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", script, "sh", file}, Stdin: in})
		ended <- err
	}()
	pid := AwaitPID(t, h, file)
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), h.Name()) {
		t.Errorf("got %v, want the context's error", err)
	}
	AwaitEnd(t, h, pid)
}

// AwaitPID waits until a file of a host holds the number of a process.
func AwaitPID(t *testing.T, h lab.Host, file string) (pid int) {
	t.Helper()
	until(t, "a pid in "+file, func(ctx context.Context) error {
		text, err := lab.ReadFile(ctx, h, file)
		if err == nil {
			pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return err
	})
	return pid
}

// AwaitEnd waits until a process of a host has ended. It may be a zombie: nobody buries it in a container without an init.
func AwaitEnd(t *testing.T, h lab.Host, pid int) {
	t.Helper()
	until(t, "the end of process "+strconv.Itoa(pid), func(ctx context.Context) error {
		_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", `! kill -0 "$0" || grep -q ') Z ' "/proc/$0/stat"`, strconv.Itoa(pid)}})
		return err
	})
}

// Input is the contract of Run for any input.
func Input(t *testing.T, h lab.Host) {
	t.Run("input", func(t *testing.T) {
		in := make([]byte, 5<<20+17)
		for i := range in {
			in[i] = byte(rand.Uint32())
		}
		for name, r := range map[string]io.Reader{
			"large": bytes.NewReader(in), "empty": strings.NewReader(""), "odd pieces": iotest.HalfReader(bytes.NewReader(in[:100_000])),
			"bytes": iotest.OneByteReader(strings.NewReader("3\n0\n0\nabc")),
		} {
			want := map[string][]byte{"large": in, "empty": {}, "odd pieces": in[:100_000], "bytes": []byte("3\n0\n0\nabc")}[name]
			out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"cat"}, Stdin: r})
			if err != nil || !bytes.Equal(out.Stdout, want) {
				t.Errorf("%s: %d bytes of %d came back, %v", name, len(out.Stdout), len(want), err)
			}
		}
	})
	t.Run("input that is not read", func(t *testing.T) {
		ctx := limit(t)
		out, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", "exec <&-; echo bye"}, Stdin: bytes.NewReader(make([]byte, 8<<20))})
		if err != nil || string(out.Stdout) != "bye\n" {
			t.Errorf("%q, %v", out.Stdout, err)
		}
		never, open := io.Pipe()
		context.AfterFunc(ctx, func() { _ = open.Close() })
		out, err = h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", "echo bye; exit 7"}, Stdin: never})
		var exit *lab.ExitError
		if !errors.As(err, &exit) || exit.Code != 7 || string(out.Stdout) != "bye\n" || ctx.Err() != nil {
			t.Errorf("input that never comes: %q, %v; the context: %v", out.Stdout, err, ctx.Err())
		}
	})
	t.Run("input that breaks", func(t *testing.T) {
		broken := errors.New("the disk is on fire")
		half := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(broken))
		_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "cat >/dev/null; touch done"}, Stdin: half})
		if !errors.Is(err, broken) {
			t.Errorf("got %v", err)
		}
		if _, err := lab.ReadFile(limit(t), h, "done"); !isNotExist(err) {
			t.Errorf("the command took half of the input for all of it: %v", err)
		}
	})
}

// Files is the contract of Put and Get.
func Files(t *testing.T, h lab.Host) {
	ctx := limit(t)
	if _, err := lab.ReadFile(ctx, h, "not/there"); !isNotExist(err) || !strings.Contains(err.Error(), "not/there") {
		t.Errorf("get: %v, want fs.ErrNotExist", err)
	}
	if _, err := lab.ReadFile(ctx, h, "."); err == nil || isNotExist(err) {
		t.Errorf("get of a directory: %v", err)
	}
	const dir = "some/-where 'odd'"
	const odd = dir + "/file name\n"
	must(t, lab.WriteFile(ctx, h, odd, 0o640, []byte("one")))
	must(t, lab.WriteFile(ctx, h, path.Join(h.Dir(), odd), 0o400, []byte("two\x00")))
	must(t, lab.WriteFile(ctx, h, "some/empty", 0o600, nil))
	large := bytes.Repeat([]byte("large"), 1<<20)
	whole := filepath.Join(t.TempDir(), "whole")
	must(t, os.WriteFile(whole, large, 0o600))
	must(t, lab.UploadFile(ctx, h, "some/large", 0o400, whole))
	for file, want := range map[string][]byte{odd: []byte("two\x00"), "some/empty": nil, "some/large": large} {
		if data, err := lab.ReadFile(ctx, h, file); err != nil || !bytes.Equal(data, want) {
			t.Errorf("get of %q: %d bytes, %v", file, len(data), err)
		}
	}
	for file, mode := range map[string]string{"some": "drwx------", dir: "drwx------", odd: "-r--------"} {
		if line := run(t, h, "ls", "-ldn", file); !strings.HasPrefix(line, mode) {
			t.Errorf("%q, want mode %s", line, mode)
		}
	}
	if err := h.Get(ctx, "some/large", full{}); !errors.Is(err, errFull) {
		t.Errorf("download to where nothing can be written: %v, want %v", err, errFull)
	}
	if err := lab.UploadFile(ctx, h, "some/none", 0o400, whole+".none"); !isNotExist(err) {
		t.Errorf("upload of nothing: %v, want fs.ErrNotExist", err)
	}

	// A put that cannot be leaves nothing lying about.
	for file, what := range map[string]string{dir: "a directory was replaced by a file", "some/empty/below": "a file below a file"} {
		if lab.WriteFile(ctx, h, file, 0o600, []byte("x")) == nil {
			t.Error(what)
		}
	}
	if left := run(t, h, "env", "LC_ALL=C", "ls", "-A", "some"); left != "-where 'odd'\nempty\nlarge\n" {
		t.Errorf("left behind: %q", left)
	}
	wholeFiles(t, h)
}

func run(t *testing.T, h lab.Host, argv ...string) string {
	t.Helper()
	out, err := h.Run(limit(t), lab.Cmd{Argv: argv})
	must(t, err)
	return string(out.Stdout)
}

// wholeFiles replaces a file of a host again and again. A reader gets one content
// or the other, never a part.
func wholeFiles(t *testing.T, h lab.Host) {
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
