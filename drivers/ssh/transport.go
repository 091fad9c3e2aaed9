package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdrill/etcdrill/lab"
)

// transport is the way to a host: an ssh connection, or this machine itself.
type transport interface {
	// start gives a line to the shell of the login.
	start(ctx context.Context, line string, stderr io.Writer) (*command, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// command runs on a host.
type command struct {
	in    io.WriteCloser
	out   io.Reader
	wait  func() error // after out has ended
	close func() error // ends in and out
}

// exitError is the error of a command that has run and failed.
type exitError interface {
	error
	ExitStatus() int
	Signal() string // such as KILL, or empty
}

// crowded is how long a server may have no session for a command.
const crowded = time.Minute

type overSSH struct{ *ssh.Client }

func (o overSSH) start(ctx context.Context, line string, stderr io.Writer) (*command, error) {
	s, err := o.open(ctx)
	if err != nil {
		return nil, err
	}
	s.Stderr = stderr
	c := &command{wait: s.Wait, close: s.Close}
	c.in, _ = s.StdinPipe() // they fail for sessions that have begun
	c.out, _ = s.StdoutPipe()
	if err := s.Start(line); err != nil {
		_ = s.Close()
		return nil, err
	}
	return c, nil
}

// open opens a session. Servers allow only so many (MaxSessions), and nothing tells when there is room for one more.
func (o overSSH) open(ctx context.Context) (*ssh.Session, error) {
	for deadline := time.Now().Add(crowded); ; {
		s, err := o.NewSession()
		var full *ssh.OpenChannelError
		if !errors.As(err, &full) {
			return s, err
		}
		if full.Reason == ssh.Prohibited || time.Now().After(deadline) {
			return nil, fmt.Errorf("the server won't open a session for the command (MaxSessions?): %w", err)
		}
		if err := lab.Sleep(ctx, 20*time.Millisecond); err != nil {
			return nil, err
		}
	}
}
