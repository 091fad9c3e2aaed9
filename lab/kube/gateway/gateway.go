// Package gateway is a small proxy that takes the place of an etcd member on a host whose
// API server uses it. The API server goes on without a restart when its member moves to
// another host: it connects to the same address, and the gateway leads it to the members.
//
// The gateway can be started while the member still runs. It takes over each address as
// soon as the member lets go of it, within a millisecond or two. It lets go of the addresses
// when its configuration says so, and keeps the connections that are open.
//
// A member that doesn't answer would stop an API server for 40 seconds, because the client
// of etcd waits that long. One that has lost the others would stop it for good. So the
// gateway asks each member all the time, and cuts the connections to one that can't serve.
package gateway

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Config is the configuration file of a gateway, as JSON. The gateway reads it again when
// it changes.
type Config struct {
	// Listen are the addresses that clients know. Without any, the gateway ends when its last
	// connection does.
	Listen []string `json:"listen"`
	// To are the client ports of the members, as HOST:PORT.
	To []string `json:"to"`
	// Cert and Key are files with a certificate that the members accept; empty without TLS.
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
}

// How often a member is asked, how long it may take to answer, and after how many failures
// its connections are cut: four seconds at the most.
const (
	askEvery  = 500 * time.Millisecond
	askLimit  = 1500 * time.Millisecond
	tolerated = 2
)

// lookEvery is how often the configuration is read, and tryEvery how often an address is
// tried that another process has.
const (
	lookEvery = 20 * time.Millisecond
	tryEvery  = time.Millisecond
)

// Run runs a gateway until ctx ends, or until it has neither addresses nor connections.
func Run(ctx context.Context, file string) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	g := &gateway{listeners: map[string]context.CancelFunc{}, members: map[string]*member{}}
	var last []byte
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if !bytes.Equal(data, last) {
			var c Config
			if err := json.Unmarshal(data, &c); err != nil {
				return fmt.Errorf("%s: %w", file, err)
			}
			last = data
			log.Printf("listen at %v, lead to %v", c.Listen, c.To)
			if err := g.apply(ctx, c); err != nil {
				return fmt.Errorf("%s: %w", file, err)
			}
		}
		if g.isDone() {
			log.Print("no address and no connection is left")
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

type gateway struct {
	mu        sync.Mutex
	listeners map[string]context.CancelFunc // by address
	members   map[string]*member            // all that were named since the start
	to        []string                      // those of the present configuration
	next      int
	open      int // connections of clients
}

// member is one end that connections lead to.
type member struct {
	failures int
	conns    map[net.Conn]bool
}

// apply makes listeners and members those of a configuration.
func (g *gateway) apply(ctx context.Context, c Config) error {
	if c.Cert != "" {
		if _, err := tls.LoadX509KeyPair(c.Cert, c.Key); err != nil {
			return err
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for address, end := range g.listeners {
		if !slices.Contains(c.Listen, address) {
			end()
			delete(g.listeners, address)
		}
	}
	for _, address := range c.Listen {
		if g.listeners[address] == nil {
			ctx, end := context.WithCancel(ctx)
			g.listeners[address] = end
			go g.listen(ctx, address)
		}
	}
	g.to = c.To
	for _, address := range c.To {
		if g.members[address] == nil {
			m := &member{conns: map[net.Conn]bool{}}
			g.members[address] = m
			go g.watch(ctx, address, m, c)
		}
	}
	return nil
}

// isDone tells whether there is nothing to do any more.
func (g *gateway) isDone() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.listeners) == 0 && g.open == 0
}

// listen takes an address as soon as it is free, and accepts connections until ctx ends.
func (g *gateway) listen(ctx context.Context, address string) {
	var l net.Listener
	for l == nil {
		var err error
		if l, err = net.Listen("tcp", address); err == nil {
			break
		}
		if lab.Sleep(ctx, tryEvery) != nil {
			return
		}
	}
	log.Printf("%s is taken over", address)
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	for {
		client, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			log.Printf("%s is free again", address)
			return
		}
		if err != nil { // too many open files, for example
			log.Print(err)
			time.Sleep(tryEvery)
			continue
		}
		g.count(1)
		go func() {
			defer g.count(-1)
			defer client.Close()
			g.serve(ctx, client)
		}()
	}
}

func (g *gateway) count(n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open += n
}

// serve leads a connection to the first member that takes it.
func (g *gateway) serve(ctx context.Context, client net.Conn) {
	for _, address := range g.order() {
		dialer := net.Dialer{Timeout: askLimit}
		conn, err := dialer.DialContext(context.WithoutCancel(ctx), "tcp", address)
		if err != nil {
			log.Print(err)
			continue
		}
		g.mu.Lock()
		m := g.members[address]
		m.conns[conn] = true
		g.mu.Unlock()
		done := make(chan struct{}, 2)
		for _, way := range [][2]net.Conn{{client, conn}, {conn, client}} {
			go func() {
				io.Copy(way[1], way[0])
				done <- struct{}{}
			}()
		}
		<-done // HTTP/2 has no use for a connection that is closed in one direction
		client.Close()
		conn.Close()
		<-done
		g.mu.Lock()
		delete(m.conns, conn)
		g.mu.Unlock()
		return
	}
}

// order lists the members for a new connection: in turn, and those that fail last.
func (g *gateway) order() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var well, ill []string
	for i := range g.to {
		address := g.to[(g.next+i)%len(g.to)]
		if g.members[address].failures == 0 {
			well = append(well, address)
		} else {
			ill = append(ill, address)
		}
	}
	g.next++
	return append(well, ill...)
}

// watch asks a member again and again whether it is alive, and cuts its connections when it
// is not.
func (g *gateway) watch(ctx context.Context, address string, m *member, c Config) {
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	for {
		g.noteAnswer(address, m, ask(ctx, address, c))
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// noteAnswer counts the failures of a member, and cuts its connections if there are too many.
func (g *gateway) noteAnswer(address string, m *member, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err == nil {
		m.failures = 0
		return
	}

	m.failures++
	// While no member is well, as in an election, new connections also lead to this one.
	hasLateClients := m.failures > tolerated && len(m.conns) > 0
	anotherIsWell := slices.ContainsFunc(g.to, func(other string) bool { return g.members[other].failures == 0 })
	if m.failures == tolerated || hasLateClients && anotherIsWell {
		log.Printf("%s can't serve: %s. Connections that are cut: %d", address, err, len(m.conns))
		for c := range m.conns {
			_ = c.Close()
		}
	}
}

// ask asks a member whether it can serve. It can't without a leader, even if it answers.
func ask(ctx context.Context, address string, c Config) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline)
	if c.Cert != "" {
		pair, err := tls.LoadX509KeyPair(c.Cert, c.Key) // each time, because it may have been renewed
		if err != nil {
			return nil // that says nothing about the member
		}
		conn = tls.Client(conn, &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}) // API servers verify who it is
	}
	if _, err := io.WriteString(conn, "GET /health?exclude=NOSPACE HTTP/1.0\r\n\r\n"); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("/health says %s", resp.Status)
	}
	return nil
}
