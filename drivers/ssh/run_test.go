package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/drivertest"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

// eachWay runs a test for each way into a host. What holds for lab.Host holds for all.
func eachWay(t *testing.T, test func(*testing.T, *Host, *server), change ...func(*server)) {
	t.Run("served", func(t *testing.T) {
		h, s := startHost(t, change...)
		test(t, h, s)
	})
	for name, noGroup := range map[string]bool{"shell": false, "shell that is not alone in its process group": true} {
		t.Run(name, func(t *testing.T) {
			h, s := bareHost(t, append(change, func(s *server) { s.NoGroup = noGroup })...)
			test(t, h, s)
		})
	}
}

func isServed(t *testing.T) bool { return path.Base(t.Name()) == "served" }

//test:needs ssh:all
func TestRun(t *testing.T) {
	eachWay(t, func(t *testing.T, h *Host, _ *server) {
		testRun(t, h)
		if isServed(t) {
			testInput(t, h)
			return
		}
		_, err := h.Run(limit(t), lab.Cmd{Argv: []string{"cat"}, Stdin: strings.NewReader("no line")})
		ruletest.Phrases(t)("input that a shell can't pass", err, "m1 (vm-a)")
		testShellInput(t, h)
	})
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

// testRun is the contract of lab.Host's Run, and what this driver adds to it.
func testRun(t *testing.T, h *Host) {
	drivertest.Commands(t, h)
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
	t.Run("directory", func(t *testing.T) {
		odd := filepath.Join(h.Dir(), "-an odd 'name'")
		must(t, os.Mkdir(odd, 0o700))
		for dir, want := range map[string]string{odd: odd, "-an odd 'name'": odd} {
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
	t.Run("many at once", func(t *testing.T) {
		must(t, lab.Each(hosts(h, 40), func(i int, h *Host) error {
			out, err := h.Run(limit(t), lab.Cmd{Argv: []string{"cat"}, Stdin: strings.NewReader(fmt.Sprintln(i))})
			if err == nil && string(out.Stdout) != fmt.Sprintln(i) {
				err = fmt.Errorf("%d: got %q", i, out.Stdout)
			}
			return err
		}))
	})
}

// testInput is what holds once etcdrill serves the host.
func testInput(t *testing.T, h *Host) {
	drivertest.Input(t, h)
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
	eachWay(t, func(t *testing.T, h *Host, s *server) {
		if isServed(t) {
			run(t, h, "true")
			s.Sessions = 1
		}
		must(t, Each(limit(t), hosts(h, 20), func(ctx context.Context, h *Host) error {
			_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sleep", "0.02"}})
			return err
		}))
	}, func(s *server) { s.Sessions = 2 })
}
