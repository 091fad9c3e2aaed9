package ssh

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
)

// dialCommand runs a ProxyCommand as ssh does, with the user's shell. It returns
// when the ssh server of the host has said something.
func dialCommand(ctx context.Context, command string) (net.Conn, error) {
	c, err := host.StartProxy(cmp.Or(os.Getenv("SHELL"), "/bin/sh"), "-c", "exec "+command)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	defer stop()

	said := bufio.NewReader(c.Reader)
	if _, err := said.Peek(1); err != nil {
		_ = c.Close()
		if errors.Is(err, io.EOF) {
			err = cmp.Or(ctx.Err(), errors.New("it exited without connecting"))
		}
		return nil, err
	}
	return host.Stream{Reader: said, Writer: c.Writer, End: c.End}, nil
}
