package linux

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// unreachableAfter is how long a network looks for a dead machine before it gives up a new connection.
const unreachableAfter = 3 * time.Second

// power is the switch of a host. A tunnel to the host ends with its power, but clients that use one must not learn of the
// power cut that way: their connections hang, as direct ones do.
type power struct {
	lab.Power

	mu     sync.Mutex
	booted chan struct{} // It is nil while the host is on, and closed when it is on again.
}

func (p *power) PowerOff(ctx context.Context) error {
	p.mu.Lock()
	if p.booted == nil {
		p.booted = make(chan struct{})
	}
	p.mu.Unlock()
	return p.Power.PowerOff(ctx)
}

func (p *power) PowerOn(ctx context.Context) error {
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.booted != nil {
			close(p.booted)
			p.booted = nil
		}
	}()
	return p.Power.PowerOn(ctx)
}

// waitWhileOff returns when the host is on, or when done is closed.
func (p *power) waitWhileOff(done <-chan struct{}) {
	p.mu.Lock()
	booted := p.booted
	p.mu.Unlock()
	if booted == nil {
		return
	}
	select {
	case <-booted:
	case <-done:
	}
}

// dial connects a client to the member on a host.
func (p *power) dial(ctx context.Context, h lab.Host, addr string) (net.Conn, error) {
	conn, err := h.Dial(ctx, addr)
	if err != nil {
		ctx, cancel := context.WithTimeout(ctx, unreachableAfter)
		defer cancel()
		p.waitWhileOff(ctx.Done())
		return nil, err
	}
	if _, isDirect := conn.(*net.TCPConn); isDirect {
		return conn, nil
	}
	open, markClosed := context.WithCancel(context.Background())
	return &tunnel{Conn: conn, power: p, closed: open.Done(), markClosed: markClosed}, nil
}

// tunnel is a connection that keeps its errors to itself while its host is off.
type tunnel struct {
	net.Conn
	power      *power
	closed     <-chan struct{}
	markClosed func()
}

func (t *tunnel) Read(data []byte) (int, error) {
	n, err := t.Conn.Read(data)
	if err != nil {
		t.power.waitWhileOff(t.closed)
	}
	return n, err
}

// Write doesn't wait, because the kernel would take the data, and TLS writes before it closes.
func (t *tunnel) Write(data []byte) (int, error) {
	n, err := t.Conn.Write(data)
	t.power.mu.Lock()
	defer t.power.mu.Unlock()
	if t.power.booted != nil {
		return len(data), nil
	}
	return n, err
}

func (t *tunnel) Close() error {
	t.markClosed()
	return t.Conn.Close()
}
