package ssh

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Localhost is the name under which this machine is a host without sshd.
const Localhost = "localhost"

// thisMachine runs commands as an ssh server would: each in a session of its own, with pipes that end when the link does.
type thisMachine struct {
	net.Dialer
	life context.Context
}

func newLocalLogin() Login {
	name, _ := os.Hostname()
	return Login{Address: Localhost, Machine: cmp.Or(name, Localhost)}
}

// isThisMachine is true for plain localhost, unless the inventory or the configuration of ssh says how to log in there.
func (e entry) isThisMachine(l Login, a *aliases) bool {
	if !strings.EqualFold(cmp.Or(e.alias, l.Address), Localhost) || !strings.EqualFold(l.Address, Localhost) {
		return false
	}
	if e.given["port"] || e.given["user"] || e.given["identity"] {
		return false
	}
	if l.Port != 22 || len(l.Jump) > 0 || l.ProxyCommand != "" {
		return false
	}
	if me, err := user.Current(); err == nil && me.Username != l.User {
		return false
	}
	files, err := a.parse()
	return err == nil && !slices.ContainsFunc(files.hosts, func(host word) bool { return host.text == e.alias })
}

func (m *thisMachine) start(_ context.Context, line string, stderr io.Writer) (*command, error) {
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Dir = "/"
	cmd.Stderr = stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, printed, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd.Stdout = printed
	if err := errors.Join(cmd.Start(), printed.Close()); err != nil {
		return nil, errors.Join(err, out.Close())
	}

	wait := sync.OnceValue(func() error {
		err := cmd.Wait()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			return localExit{exit}
		}
		return err
	})
	go func() { _ = wait() }() // also if nobody asks
	hangUp := func() {
		_ = in.Close() // Wait may have done that
		_ = out.Close()
	}
	forget := context.AfterFunc(m.life, hangUp)
	return &command{in: in, out: out, wait: wait, close: func() error {
		forget()
		hangUp()
		return nil
	}}, nil
}

type localExit struct{ *exec.ExitError }

func (e localExit) ExitStatus() int { return e.ExitCode() }

func (e localExit) Signal() string {
	status, _ := e.Sys().(syscall.WaitStatus)
	return strings.TrimPrefix(unix.SignalName(status.Signal()), "SIG")
}

// ThisMachine returns this machine as a host outside of any lab.
func (d *Driver) ThisMachine(name string) *Host {
	return d.outside(HostConfig{Name: name, Login: newLocalLogin(), Sudo: SudoAuto})
}

// Include puts a host before those of the inventory.
func (d *Driver) Include(h *Host) { d.included = append(d.included, h.config) }
