package isolated

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/etcdrill/etcdrill/lab"
)

// ThisMachine runs a Server as a child of this process.
type ThisMachine struct{}

// Run is lab.Host.Run for a command with Stdin and Stdout.
func (ThisMachine) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.Dir = c.Dir
	cmd.Stdout = c.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }

	// With cmd.Stdin, the command would not end before its input does.
	input, err := cmd.StdinPipe()
	if err != nil {
		return lab.Output{}, err
	}
	go func() {
		_, _ = io.Copy(input, c.Stdin) // This fails only if the command has ended.
		_ = input.Close()
	}()

	err = cmd.Run()
	exit, hasExited := errors.AsType[*exec.ExitError](err)
	if !hasExited || ctx.Err() != nil {
		return lab.Output{}, cmp.Or(ctx.Err(), err)
	}
	status, _ := exit.Sys().(syscall.WaitStatus)
	return lab.Output{}, &lab.ExitError{Host: "localhost", Argv: c.Argv, Code: exit.ExitCode(), Signal: unix.SignalName(status.Signal())}
}
