package main

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// relay stands between etcdrill and a host or an engine.
type relay struct {
	listen net.Listener

	mu    sync.Mutex
	to    []string // network, and addresses that take turns; empty: nothing answers
	conns []net.Conn
	delay time.Duration // in each direction
}

func newRelay(t *testing.T, to ...string) *relay {
	t.Helper()
	l := testenv.Listen(t)
	r := &relay{listen: l, to: to}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go r.carry(c)
		}
	}()
	t.Cleanup(func() { r.leads() })
	return r
}

func (r *relay) addr() string { return r.listen.Addr().String() }

// leads makes the relay lead somewhere else from now on, or nowhere. It breaks
// the open connections.
func (r *relay) leads(to ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.to = to
	for _, c := range r.conns {
		c.Close()
	}
	r.conns = nil
}

func (r *relay) carry(from net.Conn) {
	defer from.Close()
	r.mu.Lock()
	to, delay := r.to, r.delay
	turn := len(r.conns)
	r.conns = append(r.conns, from)
	r.mu.Unlock()
	if len(to) == 0 {
		return
	}
	far, err := net.Dial(to[0], to[1+turn%(len(to)-1)])
	if err != nil {
		return
	}
	defer far.Close()
	go func() {
		copyLate(far, from, delay)
		far.Close() // this is what the other side sees of a broken connection
	}()
	copyLate(from, far, delay)
}

// slowDown delays all that new connections carry.
func (r *relay) slowDown(delay time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay = delay
}

// copyLate copies until a connection breaks. The delay doesn't limit the bandwidth.
func copyLate(to io.Writer, from io.Reader, delay time.Duration) {
	if delay == 0 {
		_, _ = io.Copy(to, from)
		return
	}
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 4096)
	go func() {
		defer close(pieces)
		for err := error(nil); err == nil; {
			data, n := make([]byte, 32<<10), 0
			n, err = from.Read(data)
			pieces <- piece{data[:n], time.Now().Add(delay)}
		}
	}()
	for p := range pieces {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // the other direction notices a break
	}
}
