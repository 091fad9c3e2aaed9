package ssh

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/lab"
)

// leftover is how long the end of a connection may come after the end of what went over it.
const leftover = time.Second

// start starts a command, as root where that can be.
func (l *link) start(ctx context.Context, stderr io.Writer, argv ...string) (*command, error) {
	line := "exec " + lab.Quote(slices.Concat(l.sudo, argv))
	if l.hasOddShell {
		line = `exec sh -c 'eval "$(echo "$0" | base64 -d)"' ` + base64.StdEncoding.EncodeToString([]byte(line))
	}
	c, err := l.transport.start(ctx, line, stderr)
	if err == nil && l.password != "" {
		_, _ = io.WriteString(c.in, l.password+"\n") // if it fails, so does the command
	}
	return c, l.explain(err)
}

// explain tells whether something failed because the connection was lost, and why that was.
func (l *link) explain(err error) error {
	if exit := exitError(nil); err == nil || errors.As(err, &exit) {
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
		c, err := l.start(ctx, &stderr, argv...)
		if err == nil {
			err = l.explain(c.finish(ctx, feed, w))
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

// finish feeds a command, copies its output, and waits for it.
func (c *command) finish(ctx context.Context, feed func(io.WriteCloser), out io.Writer) error {
	hangUp := func() { _ = c.close() }
	defer hangUp()
	defer context.AfterFunc(ctx, hangUp)()

	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(out, c.out)
		copied <- err
	}()
	if feed != nil {
		feed(c.in)
	} else {
		_ = c.in.Close()
	}
	err := <-copied
	return cmp.Or(c.wait(), err)
}

// serve starts the lab's etcdrill on the host, which serves it.
func (l *link) serve(ctx context.Context, executable, dir string) (*host.Process, error) {
	p := &host.Process{Stderr: &host.Tail{}}
	c, err := l.start(ctx, p.Stderr, executable, host.Word, dir)
	if err != nil {
		return nil, err
	}
	p.Stdin = &input{to: c.in, link: l}
	p.Stdout = &output{command: c, link: l}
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
	*command
	link *link
	end  error
}

func (o *output) Read(p []byte) (int, error) {
	if o.end != nil {
		return 0, o.end
	}
	n, err := o.out.Read(p)
	if o.end = err; err != nil {
		if why := o.link.explain(o.wait()); errors.Is(why, errLost) {
			o.end = why
		}
	}
	return n, o.end
}

func (o *output) Close() error { return o.close() }
