package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdrill/etcdrill/lab"
)

// errLost marks what failed because a connection broke.
var errLost = errors.New("connection lost")

// network holds the connections to jump hosts, which many hosts share, and
// what all connections have in common.
type network struct {
	trust  trust
	hop    time.Duration // for one hop: connect, keys, login
	every  time.Duration // how often a connection is tried
	within time.Duration // how long it may be silent then
	dial   func(ctx context.Context, network, addr string) (net.Conn, error)

	mu    sync.Mutex
	jumps map[string]*client

	password sudoPassword
}

func newNetwork(acceptNew bool) *network {
	return &network{
		trust:  trust{acceptNew: acceptNew, adding: &sync.Mutex{}},
		hop:    15 * time.Second,
		every:  5 * time.Second,
		within: 15 * time.Second,
		dial:   new(net.Dialer).DialContext,
		jumps:  map[string]*client{},
	}
}

// client is the one connection to a host. It is made when it is first
// needed, and again when it is needed after it was lost.
type client struct {
	net   *network
	login Login
	sudo  Sudo // empty on a jump host, which may have no shell at all

	// trusted ends, with why, when the host or one on the way to it shows
	// another key than it had.
	trusted  context.Context
	distrust context.CancelCauseFunc

	mu     sync.Mutex
	cur    *link
	closed bool
}

func (n *network) client(l Login, s Sudo) *client {
	c := &client{net: n, login: l, sudo: s}
	c.trusted, c.distrust = context.WithCancelCause(context.Background())
	return c
}

// jump returns the shared client of a jump host that is reached through those
// before it.
func (n *network) jump(through []Login) *client {
	last := len(through) - 1
	l := through[last]
	l.Jump = through[:last]
	n.mu.Lock()
	defer n.mu.Unlock()
	key := fmt.Sprint(through)
	if n.jumps[key] == nil {
		n.jumps[key] = n.client(l, "")
	}
	return n.jumps[key]
}

// close ends the connections to jump hosts.
func (n *network) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.jumps {
		c.close()
	}
}

// link is one life of a connection.
type link struct {
	ready chan struct{} // closed when it is up, or err says why not
	err   error

	transport   transport
	ssh         *ssh.Client // nil for this machine
	platform    lab.Platform
	hasOddShell bool     // it quotes in another way than sh, as tcsh and fish do
	sudo        []string // comes before each command
	password    string   // for sudo

	life context.Context // ends, with why, when the connection is lost or given up
	end  context.CancelCauseFunc
}

// link returns the connection, and connects if there is none. Callers that wait
// for the same attempt share its error; the next caller tries again.
func (c *client) link(ctx context.Context) (*link, error) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil, fmt.Errorf("%s: %w", c.login, net.ErrClosed)
	}
	l := c.cur
	if l == nil || l.life.Err() != nil {
		l = &link{ready: make(chan struct{})}
		l.life, l.end = context.WithCancelCause(context.Background())
		c.cur = l
		go c.connect(l)
	}
	c.mu.Unlock()
	select {
	case <-l.ready:
		return l, l.err
	case <-ctx.Done():
		return nil, fmt.Errorf("connect to %s: %w", c.login, ctx.Err())
	}
}

// close ends the connection for good; commands that run over it fail.
func (c *client) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.drop(net.ErrClosed)
}

// drop gives the present connection up, also one in the making. The next use makes it
// again. Commands that run over it are told why.
func (c *client) drop(why error) {
	c.mu.Lock()
	l := c.cur
	c.mu.Unlock()
	if l != nil {
		l.end(why)
		<-l.ready
	}
}

// connect makes a link and watches over it until it is lost.
func (c *client) connect(l *link) {
	ctx, cancel := context.WithTimeout(l.life, c.net.hop*time.Duration(1+len(c.login.Jump)))
	defer cancel()
	l.err = c.logIn(ctx, l)
	if l.err != nil {
		if why := context.Cause(l.life); why != nil {
			l.err = fmt.Errorf("%s: %w", c.login, why)
		}
		if key := (*HostKeyError)(nil); errors.As(l.err, &key) && key.Changed {
			c.distrust(l.err)
		}
		l.end(l.err)
		close(l.ready)
		return
	}
	close(l.ready)
	if l.ssh == nil {
		return
	}
	go l.keepAlive(c.net.every, c.net.within)
	err := l.ssh.Wait()
	if err == nil || errors.Is(err, io.EOF) {
		err = errors.New("closed by the other side")
	}
	l.end(err)
}

func (c *client) logIn(ctx context.Context, l *link) (err error) {
	switch c.login.Machine {
	case "":
		if l.ssh, err = c.handshake(ctx); err != nil {
			return err
		}
		context.AfterFunc(l.life, func() { _ = l.ssh.Close() })
		l.transport = overSSH{l.ssh}
	case newLocalLogin().Machine:
		l.transport = &thisMachine{life: l.life}
	default:
		return fmt.Errorf("it was localhost on %s: run the command there", c.login)
	}

	if c.sudo == "" {
		return nil
	}
	if err := c.becomeRoot(ctx, l); err != nil {
		return fmt.Errorf("%s: %w", c.login, err)
	}
	return nil
}

// handshake connects, looks at the host key, and logs in.
func (c *client) handshake(ctx context.Context) (*ssh.Client, error) {
	keys := collectKeys(c.login)
	defer keys.close()
	conn, err := c.reach(ctx)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	known, err := c.net.trust.open(c.login) // a ProxyCommand may have written these files
	if err != nil {
		conn.Close()
		return nil, err
	}
	inner, channels, requests, err := ssh.NewClientConn(conn, c.login.hostPort(), &ssh.ClientConfig{
		User:              c.login.User,
		Auth:              []ssh.AuthMethod{ssh.PublicKeys(keys.signers...)},
		HostKeyCallback:   known.check,
		HostKeyAlgorithms: known.kinds(),
	})
	if err == nil {
		return ssh.NewClient(inner, channels, requests), nil
	}
	conn.Close()
	var key *HostKeyError
	switch {
	case errors.As(err, &key):
		return nil, key
	case ctx.Err() != nil:
		return nil, fmt.Errorf("%s: no login within %v: is that an ssh server?", c.login, c.net.hop)
	case strings.Contains(err.Error(), "unable to authenticate"), strings.Contains(err.Error(), "Too many authentication failures"):
		return nil, fmt.Errorf("%s: login refused. Tried: %s. Name the right key with `identity`, load it into the agent, or add it to authorized_keys on the host",
			c.login, strings.Join(keys.tried, "; "))
	}
	return nil, fmt.Errorf("%s: %w", c.login, err)
}

// reach connects to the host's ssh port, over the last jump host if there
// are any.
func (c *client) reach(ctx context.Context) (net.Conn, error) {
	if c.login.ProxyCommand != "" {
		conn, err := dialCommand(ctx, c.login.ProxyCommand)
		if err != nil {
			return nil, fmt.Errorf("%s: ProxyCommand %s: %w", c.login, c.login.ProxyCommand, err)
		}
		return conn, nil
	}
	if len(c.login.Jump) == 0 {
		ctx, cancel := context.WithTimeout(ctx, c.net.hop)
		defer cancel()
		conn, err := c.net.dial(ctx, "tcp", c.login.hostPort())
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.login, err)
		}
		return conn, nil
	}
	conn, err := c.reachOverJump(ctx)
	if errors.Is(err, errLost) { // the shared connection was dead before anybody had noticed
		return c.reachOverJump(ctx)
	}
	return conn, err
}

func (c *client) reachOverJump(ctx context.Context) (net.Conn, error) {
	jump := c.net.jump(c.login.Jump)
	l, err := jump.link(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: jump host: %w", c.login, err)
	}

	conn, err := l.ssh.DialContext(ctx, "tcp", c.login.hostPort())
	if err == nil {
		return conn, nil
	}
	if _, answered := errors.AsType[*ssh.OpenChannelError](err); !answered && ctx.Err() == nil {
		l.end(err)
		err = fmt.Errorf("%w: %w", errLost, err)
	}
	return nil, fmt.Errorf("%s: through jump host %s: %w", c.login, jump.login, explainForwarding(err))
}

// explainForwarding says what to do about a server that does not forward, and recognises a
// port that is closed.
func explainForwarding(err error) error {
	var open *ssh.OpenChannelError
	switch {
	case !errors.As(err, &open):
	case open.Reason == ssh.Prohibited:
		return fmt.Errorf("its ssh server does not allow TCP forwarding (AllowTcpForwarding, PermitOpen): %w", err)
	case open.Reason == ssh.ConnectionFailed && strings.Contains(strings.ToLower(open.Message), "connection refused"):
		return syscall.ECONNREFUSED
	}
	return err
}

// keepAlive ends a link that does not answer any more.
func (l *link) keepAlive(every, within time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-l.life.Done():
			return
		case <-tick.C:
		}
		answer := make(chan error, 1)
		go func() {
			_, _, err := l.ssh.SendRequest("keepalive@openssh.com", true, nil)
			answer <- err
		}()
		select {
		case <-answer: // a refusal is an answer; a broken connection ends by itself
		case <-l.life.Done():
			return
		case <-time.After(within):
			l.end(fmt.Errorf("no answer for %v", within))
			return
		}
	}
}
