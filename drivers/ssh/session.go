package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/lab"
)

const (
	// leftover is how long the end of a connection may come after the end of what
	// went over it.
	leftover = time.Second
	// crowded is how long a server may have no session for a command.
	crowded = time.Minute
)

// start starts a command in a session of its own, as root where that can be. prepare
// sets what it reads and writes.
func (l *link) start(ctx context.Context, prepare func(*ssh.Session), argv ...string) (*ssh.Session, error) {
	if l.sudo {
		argv = append([]string{"sudo", "-n", "-H", "--"}, argv...)
	}
	s, err := l.open(ctx)
	if err != nil {
		return nil, err
	}
	prepare(s)
	if err := s.Start("exec " + lab.Quote(argv)); err != nil {
		s.Close()
		return nil, l.explain(err)
	}
	return s, nil
}

// open opens a session. Servers allow only so many (MaxSessions), and nothing tells when
// there is room for one more.
func (l *link) open(ctx context.Context) (*ssh.Session, error) {
	for deadline := time.Now().Add(crowded); ; {
		s, err := l.ssh.NewSession()
		if err == nil {
			return s, nil
		}
		var full *ssh.OpenChannelError
		if !errors.As(err, &full) {
			return nil, l.explain(err)
		}
		if full.Reason == ssh.Prohibited || time.Now().After(deadline) {
			return nil, fmt.Errorf("the server won't open a session for the command (MaxSessions?): %w", err)
		}
		if err := lab.Sleep(ctx, 20*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// explain tells whether something failed because the connection was lost, and why that was.
func (l *link) explain(err error) error {
	if exit := (*ssh.ExitError)(nil); err == nil || errors.As(err, &exit) {
		return err
	}
	select {
	case <-l.life.Done():
		return fmt.Errorf("%w: %w", errLost, context.Cause(l.life))
	case <-time.After(leftover):
		return err
	}
}

// run runs a command and waits for it. feed writes what the command reads, which ends when feed
// closes it or the command is over. nil: the command reads nothing.
func (l *link) run(ctx context.Context, feed func(io.WriteCloser), out io.Writer, argv ...string) (stderr []byte, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// What is printed comes through a pipe, so that none of it does after the return.
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	said := make(chan []byte, 1)
	go func() {
		var stderr bytes.Buffer
		var in io.WriteCloser
		s, err := l.start(ctx, func(s *ssh.Session) {
			s.Stdout, s.Stderr = w, &stderr
			if feed != nil {
				in, _ = s.StdinPipe() // it fails for sessions that have begun
			}
		}, argv...)
		if err == nil {
			stop := context.AfterFunc(ctx, func() { s.Close() })
			if feed != nil {
				feed(in)
			}
			err = l.explain(s.Wait())
			stop()
			s.Close()
		}
		said <- stderr.Bytes()
		w.CloseWithError(err)
	}()
	_, err = io.Copy(out, r)
	select {
	case stderr = <-said:
	default: // it is being killed
	}
	return stderr, err
}

// serve starts the lab's etcdrill on the host, which serves it.
func (l *link) serve(ctx context.Context, executable, dir string) (*host.Process, error) {
	p := &host.Process{Stderr: &host.Tail{}}
	var in io.WriteCloser
	var out io.Reader
	s, err := l.start(ctx, func(s *ssh.Session) {
		s.Stderr = p.Stderr
		in, _ = s.StdinPipe() // they fail for sessions that have begun
		out, _ = s.StdoutPipe()
	}, executable, host.Word, dir)
	if err != nil {
		return nil, err
	}
	p.Stdin, p.Stdout = &input{to: in, link: l}, &output{out, s, l, nil}
	return p, nil
}

// input and output are what a process reads and prints. When the connection is lost
// they say why.
type input struct {
	mu   sync.Mutex // an ssh channel must not be written and closed at once
	to   io.WriteCloser
	link *link
}

func (i *input) Write(p []byte) (int, error) {
	i.mu.Lock()
	n, err := i.to.Write(p)
	i.mu.Unlock()
	return n, i.link.explain(err)
}

// Close doesn't wait for a write, which may be stuck until the session is closed.
func (i *input) Close() error {
	if i.mu.TryLock() {
		defer i.mu.Unlock()
		return i.to.Close()
	}
	go func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		_ = i.to.Close() // it only fails if the session is over
	}()
	return nil
}

type output struct {
	io.Reader
	session *ssh.Session
	link    *link
	end     error
}

func (o *output) Read(p []byte) (int, error) {
	if o.end != nil {
		return 0, o.end
	}
	n, err := o.Reader.Read(p)
	if o.end = err; err != nil {
		if why := o.link.explain(o.session.Wait()); errors.Is(why, errLost) {
			o.end = why
		}
	}
	return n, o.end
}

func (o *output) Close() error { return o.session.Close() }
