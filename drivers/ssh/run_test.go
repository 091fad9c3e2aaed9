package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/etcdrill/etcdrill/lab"
)

// ways into a host. What holds for lab.Host holds for all.
var ways = map[string]func(testing.TB, ...func(*server)) (*Host, *server){
	"served": startHost,
	"shell":  bareHost,
	"shell that is not alone in its process group": func(t testing.TB, change ...func(*server)) (*Host, *server) {
		return bareHost(t, append(change, func(s *server) { s.NoGroup = true })...)
	},
}

//test:needs ssh:all
func TestRun(t *testing.T) {
	// Under nohup, commands would ignore HUP too. A process that listens for it passes on the default.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	for name, start := range ways {
		t.Run(name, func(t *testing.T) {
			h, _ := start(t)
			testRun(t, h)
			if strings.HasPrefix(name, "shell") {
				if _, err := h.Run(limit(t), lab.Cmd{Argv: []string{"cat"}, Stdin: strings.NewReader("no line")}); err == nil || !strings.Contains(err.Error(), "m1 (vm-a)") {
					t.Errorf("input that a shell can't pass: %v", err)
				}
				testShellInput(t, h)
				return
			}
			testInput(t, h)
		})
	}
}

// testShellInput gives a command lines through the shell of the login.
func testShellInput(t *testing.T, h *Host) {
	for _, text := range []string{"", "\n", "a line\n", "EOF\nEND\n$HOME `id` \\ 'x'\n\n\n", strings.Repeat("ä", 20_000) + "\n"} {
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"cat"}, Stdin: strings.NewReader(text)})
		if err != nil || string(out.Stdout) != text {
			t.Errorf("%.30q came back as %.30q, %v", text, out.Stdout, err)
		}
	}
	// Other users of a host can read the arguments of commands.
	seen := run(t, h, "sh", "-c", `cat /proc/[0-9]*/cmdline | tr "\0" "\n" | grep -c "hunter-[2]"; :`)
	out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", `cat /proc/[0-9]*/cmdline | tr "\0" "\n" | grep -c "hunter-[2]"; :`}, Stdin: strings.NewReader("hunter-2\n")})
	if must(t, err); string(out.Stdout) != seen {
		t.Errorf("the input is among the arguments of %s processes", out.Stdout)
	}
	cut := exec.Command("sh", "-c", `eval "$1"`, "etcdrill", runScript, h.Dir(), "", "20", "cat")
	cut.Stdin = strings.NewReader("half of it")
	if said, err := cut.CombinedOutput(); err == nil || !strings.Contains(string(said), "cut off") {
		t.Errorf("input that ends too early: %q, %v", said, err)
	}
}

// testRun is the contract of lab.Host's Run.
func testRun(t *testing.T, h *Host) {
	t.Run("arguments", func(t *testing.T) {
		args := []string{
			"plain", "two words", "", "'single'", `"double"`, "line\nbreak\n", "\ttab", "$HOME", "${x}", "$(id)", "`id`", "*", "?", "[a]", `back\slash`, `\n`,
			"smörgås 日本", "!bang", "#hash", "~", "-n", "--", "&", ";", "|", "<", ">", "(", ")", "{a,b}", "'", `'\''`, `"`, "%s", "a=b", "\x01\x7f\xff",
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
	})
	t.Run("NUL", func(t *testing.T) {
		if _, err := h.Run(limit(t), lab.Cmd{Argv: []string{"echo", "a\x00b"}}); err == nil || !strings.Contains(err.Error(), "NUL") {
			t.Errorf("got %v", err)
		}
	})
	t.Run("too long", func(t *testing.T) {
		if _, err := h.Run(limit(t), lab.Cmd{Argv: []string{"echo", strings.Repeat("x", 200_000)}}); err == nil || !strings.Contains(err.Error(), "too long") && !strings.Contains(err.Error(), "expected at most") {
			t.Errorf("got %v", err)
		}
		if got := run(t, h, "printf", "%s", strings.Repeat("x", 120_000)); len(got) != 120_000 {
			t.Errorf("%d bytes came back", len(got))
		}
	})
	t.Run("environment", func(t *testing.T) {
		out, err := h.Run(limit(t), lab.Cmd{
			Argv: []string{"sh", "-c", `printf '%s|%s|%s|%s' "$DRILL" "$EMPTY" "$(pwd)" "${PATH%%:*}"; printf oops >&2`},
			Env:  []string{"DRILL=a 'b'\n$c\xff", "EMPTY="},
		})
		must(t, err)
		if want := "a 'b'\n$c\xff||" + h.Dir() + "|" + h.Dir() + "/bin"; string(out.Stdout) != want || string(out.Stderr) != "oops" {
			t.Errorf("got %q and %q, want %q", out.Stdout, out.Stderr, want)
		}
	})
	t.Run("directory", func(t *testing.T) {
		odd := filepath.Join(h.Dir(), "-an odd 'name'")
		must(t, os.Mkdir(odd, 0o700))
		for dir, want := range map[string]string{"/": "/", odd: odd, "-an odd 'name'": odd} {
			out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"pwd"}, Dir: dir})
			if err != nil || string(out.Stdout) != want+"\n" {
				t.Errorf("%s: %q, %v", dir, out.Stdout, err)
			}
		}
		_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"true"}, Dir: "/not/there"})
		var exit *lab.ExitError
		if err == nil || errors.As(err, &exit) || !strings.Contains(err.Error(), "/not/there") {
			t.Errorf("a directory that is not there: %v", err)
		}
		gone := newHost(h.client.net, h.config, "", h.name, h.addr, "/not/there", true)
		defer gone.Close()
		if out, err := gone.Run(limit(t), lab.Cmd{Argv: []string{"pwd"}}); err != nil || string(out.Stdout) != "/proc\n" {
			t.Errorf("a lab that is not there: %q, %v", out.Stdout, err)
		}
	})
	t.Run("tools of the lab come first", func(t *testing.T) {
		must(t, lab.WriteFile(limit(t), h, "bin/ls", 0o755, []byte("#!/bin/sh\necho mine\n")))
		if got := run(t, h, "ls"); got != "mine\n" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("no input", func(t *testing.T) {
		if got := run(t, h, "cat"); got != "" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("exit", func(t *testing.T) {
		for _, in := range []io.Reader{nil, strings.NewReader("some\n")} {
			for code := range 256 {
				if code%51 != 0 && code != 7 && code != 125 && code != 127 && code != 137 {
					continue
				}
				out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "echo said; echo why >&2; exit " + strconv.Itoa(code)}, Stdin: in})
				var exit *lab.ExitError
				if code == 0 {
					must(t, err)
				} else if !errors.As(err, &exit) || exit.Code != code || exit.Signal != "" || exit.Host != "m1" || exit.Text() != "why\n\nsaid" {
					t.Errorf("exit %d: got %#v", code, err)
				}
				if string(out.Stdout) != "said\n" || string(out.Stderr) != "why\n" {
					t.Errorf("exit %d: printed %q and %q", code, out.Stdout, out.Stderr)
				}
			}
			for _, sig := range []string{"TERM", "KILL", "HUP", "SEGV"} {
				_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "kill -" + sig + " $$"}, Stdin: in})
				var exit *lab.ExitError
				if !errors.As(err, &exit) || exit.Code != -1 || exit.Signal != "SIG"+sig {
					t.Errorf("killed by %s: got %#v", sig, err)
				}
			}
		}
		if _, err := h.Run(limit(t), lab.Cmd{Argv: []string{"no-such-command"}}); err == nil || !strings.Contains(err.Error(), "no-such-command") {
			t.Errorf("a command that does not exist: %v", err)
		}
		if _, err := h.Run(limit(t), lab.Cmd{}); err == nil {
			t.Error("no command ran")
		}
	})
	t.Run("much output on both", func(t *testing.T) {
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "head -c 3000000 /dev/zero; head -c 3000000 /dev/zero >&2"}})
		if err != nil || len(out.Stdout) != 3000000 || len(out.Stderr) != 3000000 {
			t.Errorf("%d and %d bytes, %v", len(out.Stdout), len(out.Stderr), err)
		}
	})
	t.Run("no child that the command did not start", func(t *testing.T) {
		for _, in := range []io.Reader{nil, strings.NewReader("")} {
			out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "cat /proc/$$/task/$$/children; ls /proc/$$/fd"}, Stdin: in})
			must(t, err)
			children, files, _ := strings.Cut(string(out.Stdout), "0\n")
			if strings.Count(children, " ") > 1 || strings.Contains(files, "3\n") && strings.Count(files, "\n") > 3 {
				t.Errorf("children %q, files 0 %q", children, files)
			}
		}
	})
	t.Run("end of context", func(t *testing.T) {
		for name, in := range map[string]io.Reader{"without input": nil, "with input": strings.NewReader("some\n")} {
			t.Run(name, func(t *testing.T) {
				file := filepath.Join(h.Dir(), "child of "+name)
				ctx, cancel := context.WithCancel(limit(t))
				ended := make(chan error, 1)
				go func() {
					_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-c", `trap "" TERM HUP INT; sleep 600 & echo $! >"$1.new"; mv "$1.new" "$1"; wait`, "sh", file}, Stdin: in})
					ended <- err
				}()
				pid := pidIn(t, file)
				cancel()
				if err := <-ended; !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "m1") {
					t.Errorf("got %v, want the context's error", err)
				}
				dies(t, pid)
			})
		}
		ctx, cancel := context.WithCancel(limit(t))
		cancel()
		if _, err := h.Run(ctx, lab.Cmd{Argv: []string{"touch", "never"}}); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		if _, err := lab.ReadFile(limit(t), h, "never"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a command ran although it was canceled: %v", err)
		}
	})
	t.Run("many at once", func(t *testing.T) {
		errs := make(chan error)
		for i := range 40 {
			go func() {
				out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"cat"}, Stdin: strings.NewReader(fmt.Sprintln(i))})
				if err == nil && string(out.Stdout) != fmt.Sprintln(i) {
					err = fmt.Errorf("%d: got %q", i, out.Stdout)
				}
				errs <- err
			}()
		}
		for range 40 {
			if err := <-errs; err != nil {
				t.Error(err)
			}
		}
	})
}

// testInput is what holds once etcdrill serves the host.
func testInput(t *testing.T, h *Host) {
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
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "exec <&-; echo bye"}, Stdin: bytes.NewReader(make([]byte, 8<<20))})
		if err != nil || string(out.Stdout) != "bye\n" {
			t.Errorf("%q, %v", out.Stdout, err)
		}
		never, w := io.Pipe()
		defer w.Close()
		out, err = h.Run(limit(t), lab.Cmd{Argv: []string{"echo", "bye"}, Stdin: never})
		if err != nil || string(out.Stdout) != "bye\n" {
			t.Errorf("input that never comes: %q, %v", out.Stdout, err)
		}
	})
	t.Run("input that breaks", func(t *testing.T) {
		broken := errors.New("the disk is on fire")
		_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "cat >/dev/null; touch done"}, Stdin: io.MultiReader(strings.NewReader("half"), iotest.ErrReader(broken))})
		if !errors.Is(err, broken) {
			t.Errorf("got %v", err)
		}
		if _, err := lab.ReadFile(limit(t), h, "done"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the command took half of the input for all of it: %v", err)
		}
	})
	t.Run("what it leaves running", func(t *testing.T) {
		out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"sh", "-c", "sleep 600 & echo $!"}})
		must(t, err)
		pid, err := strconv.Atoi(strings.TrimSpace(string(out.Stdout)))
		must(t, err)
		defer syscall.Kill(pid, syscall.SIGKILL)
		run(t, h, "sleep", "0.2") // longer than a watcher would take
		if err := syscall.Kill(pid, 0); err != nil {
			t.Errorf("the end of the command ended what it had started: %v", err)
		}
	})
}

// A lab needs one session for all its commands. The shell waits for servers that allow few.
//
//test:needs ssh:all
func TestFewSessions(t *testing.T) {
	for name, start := range ways {
		t.Run(name, func(t *testing.T) {
			h, s := start(t, func(s *server) { s.Sessions = 2 })
			if name == "served" {
				run(t, h, "true")
				s.Sessions = 1
			}
			err := Each(limit(t), hosts(h, 20), func(ctx context.Context, h *Host) error {
				_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sleep", "0.02"}})
				return err
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}
