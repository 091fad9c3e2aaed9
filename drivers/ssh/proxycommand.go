package ssh

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
)

// dialCommand runs a ProxyCommand as ssh does, with the user's shell. It returns
// when the ssh server of the host has said something.
func dialCommand(ctx context.Context, command string) (net.Conn, error) {
	alive, end := context.WithCancel(context.Background())
	cmd := exec.CommandContext(alive, cmp.Or(os.Getenv("SHELL"), "/bin/sh"), "-c", "exec "+command)
	// With a session of its own it neither gets the Ctrl-C that is for etcdrill,
	// which still has to heal hosts, nor asks for a password.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGHUP) }
	cmd.WaitDelay = time.Second
	complaint := &host.Tail{}
	cmd.Stderr = complaint
	in, err := cmd.StdinPipe()
	if err != nil {
		end()
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		end()
		return nil, err
	}
	said := bufio.NewReader(out)
	c := host.Stream{Reader: said, Writer: in, End: sync.OnceValue(func() error {
		end()
		cmd.Wait() // it was killed
		return nil
	})}
	stop := context.AfterFunc(ctx, end)
	defer stop()
	if _, err := said.Peek(1); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		c.Close()
		if text := strings.TrimSpace(complaint.String()); text != "" {
			err = errors.New(text)
		} else if errors.Is(err, io.EOF) {
			err = errors.New("it exited without connecting")
		}
		return nil, err
	}
	return c, nil
}
