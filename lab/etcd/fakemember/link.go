package fakemember

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
)

// Link is the way to a member in memory that can be made to hang.
type Link struct {
	connect func(context.Context) (net.Conn, error)
	hangs   atomic.Bool
	dials   atomic.Int64
}

// ServeOverLink is ServeInMemory for a member that may hang later.
func (m *Member) ServeOverLink(t testing.TB) *Link { return &Link{connect: m.ServeInMemory(t)} }

// Dial connects to the member, whatever the address is.
func (l *Link) Dial(ctx context.Context, _ string) (net.Conn, error) {
	l.dials.Add(1)
	if l.hangs.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	conn, err := l.connect(ctx)
	if err != nil {
		return nil, err
	}
	return linkedConn{Conn: conn, link: l}, nil
}

// Dials counts the attempts to connect.
func (l *Link) Dials() int64 { return l.dials.Load() }

// Hang keeps all connections open, but nothing reaches the member any more, and no new one is accepted.
func (l *Link) Hang() { l.hangs.Store(true) }

type linkedConn struct {
	net.Conn
	link *Link
}

func (c linkedConn) Write(data []byte) (int, error) {
	if c.link.hangs.Load() {
		return len(data), nil
	}
	return c.Conn.Write(data)
}
