package host

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// StartProxy starts a command of this machine whose input and output are a connection. If it complains and ends, that is
// the error of Read.
func StartProxy(argv ...string) (Stream, error) {
	alive, end := context.WithCancel(context.Background())
	cmd := exec.CommandContext(alive, argv[0], argv[1:]...)
	// With a session of its own it neither gets the Ctrl-C that is for etcdrill,
	// which still has to heal hosts, nor asks for a password.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGHUP) }
	cmd.WaitDelay = time.Second

	output := &proxyOutput{}
	cmd.Stderr = &output.complaint
	in, noInput := cmd.StdinPipe()
	out, noOutput := cmd.StdoutPipe()
	if err := cmp.Or(noInput, noOutput, cmd.Start()); err != nil {
		end()
		return Stream{}, err
	}

	output.from = out
	output.end = sync.OnceValue(func() error {
		end()
		_ = cmd.Wait() // it was killed
		return nil
	})
	return Stream{Reader: output, Writer: in, End: output.end}, nil
}

type proxyOutput struct {
	from      io.Reader
	complaint Tail
	end       func() error
	connected bool
}

func (o *proxyOutput) Read(p []byte) (int, error) {
	n, err := o.from.Read(p)
	o.connected = o.connected || n > 0
	if err == nil || o.connected {
		return n, err
	}

	_ = o.end()
	if text := strings.TrimSpace(o.complaint.String()); text != "" {
		return 0, errors.New(text)
	}
	return 0, io.EOF
}
