// Package sshtest is ssh servers for tests and measurements of clients: [Server]
// lives in this process and can be slow, silent, full or cut off; [OpenSSH] is
// the usual sshd, on loopback.
package sshtest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/sys/unix"

	"github.com/etcdrill/etcdrill/drivers/internal/proxy"
)

// Server is an ssh server in this process. It runs commands for real, as sshd
// does: with the shell, as the user of this process, without a terminal, and
// without killing them when the connection ends. What is not set by a function
// is set before Start.
type Server struct {
	Allowed  ssh.PublicKey // logs in under any name
	Key      ssh.Signer    // of the host
	Env      []string      // of commands, beside that of this process
	Delay    time.Duration // one way; a round trip takes two
	Sessions int           // on one connection at a time, 0 = any number
	NoGroup  bool          // commands stay in our process group, as with servers that call no setsid
	NoExec   bool          // it runs no commands
	NoDial   bool          // it forwards no connections
	Instant  string        // commands with this text succeed without being run, for measuring the client

	CutAt  atomic.Int64 // connections that have sent us so many bytes are cut, 0 = none
	Frozen atomic.Bool  // nothing gets through any more, silently
	Logins atomic.Int64 // so far
	Runs   atomic.Int64 // commands that run now

	mu     sync.Mutex
	listen net.Listener
	conns  sync.Map // the open ones are its keys
}

// Start listens on an address, a free port of loopback when it is empty, and
// serves there. A server that was stopped can be started again.
func (s *Server) Start(addr string) error {
	if addr == "" {
		addr = "127.0.0.1:0"
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.listen = l
	s.mu.Unlock()
	go func() { _ = proxy.Serve(l, s.serve) }() // until Stop
	return nil
}

// Addr is where the server listens, or listened last.
func (s *Server) Addr() *net.TCPAddr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listen.Addr().(*net.TCPAddr)
}

// Stop accepts no new connection; open ones stay. It may be called twice.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listen.Close()
}

// Become gives the server another host key, for the connections to come.
func (s *Server) Become(key ssh.Signer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Key = key
}

// Cut breaks all connections without a word.
func (s *Server) Cut() {
	for c := range s.conns.Range {
		_ = c.(net.Conn).Close()
	}
}

// Close is Stop and Cut.
func (s *Server) Close() error {
	s.Stop()
	s.Cut()
	return nil
}

func (s *Server) serve(c net.Conn) {
	s.conns.Store(c, true)
	defer s.conns.Delete(c)
	s.handle(c)
	_ = c.Close()
}

func (s *Server) handle(tcp net.Conn) {
	config := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, k ssh.PublicKey) (*ssh.Permissions, error) {
		if string(k.Marshal()) == string(s.Allowed.Marshal()) {
			return nil, nil
		}
		return nil, errors.New("unknown key")
	}}
	s.mu.Lock()
	config.AddHostKey(s.Key)
	s.mu.Unlock()
	conn, channels, requests, err := ssh.NewServerConn(s.wrap(tcp), config)
	if err != nil {
		return
	}
	s.Logins.Add(1)
	defer conn.Close()
	go ssh.DiscardRequests(requests) // It refuses keepalives, which is an answer.
	var open atomic.Int64
	for c := range channels {
		switch c.ChannelType() {
		case "session":
			if n := open.Add(1); s.Sessions > 0 && n > int64(s.Sessions) {
				open.Add(-1)
				c.Reject(ssh.ResourceShortage, "too many sessions")
				continue
			}
			go func() {
				defer open.Add(-1)
				s.session(c)
			}()
		case "direct-tcpip":
			go s.forward(c)
		default:
			c.Reject(ssh.UnknownChannelType, "what is that")
		}
	}
}

func (s *Server) forward(c ssh.NewChannel) {
	var to struct {
		Host       string
		Port       uint32
		OriginHost string
		OriginPort uint32
	}
	if s.NoDial {
		c.Reject(ssh.Prohibited, "forwarding is disabled")
		return
	}
	if err := ssh.Unmarshal(c.ExtraData(), &to); err != nil {
		c.Reject(ssh.ConnectionFailed, err.Error())
		return
	}
	conn, err := net.Dial("tcp", net.JoinHostPort(to.Host, strconv.Itoa(int(to.Port))))
	if err != nil {
		c.Reject(ssh.ConnectionFailed, err.Error())
		return
	}
	ch, requests, err := c.Accept()
	if err != nil {
		conn.Close()
		return
	}
	go ssh.DiscardRequests(requests)
	go func() {
		io.Copy(conn, ch)
		conn.(*net.TCPConn).CloseWrite()
	}()
	io.Copy(ch, conn)
	ch.Close()
	conn.Close()
}

// session runs one command.
func (s *Server) session(c ssh.NewChannel) {
	ch, requests, err := c.Accept()
	if err != nil {
		return
	}
	defer ch.Close()
	for r := range requests {
		var line struct{ Command string }
		if r.Type != "exec" || s.NoExec || ssh.Unmarshal(r.Payload, &line) != nil {
			r.Reply(false, nil)
			continue
		}
		r.Reply(true, nil)
		go ssh.DiscardRequests(requests)
		if s.Instant != "" && strings.Contains(line.Command, s.Instant) {
			ch.SendRequest("exit-status", false, ssh.Marshal(struct{ Code uint32 }{}))
			return
		}
		s.run(ch, line.Command)
		return
	}
}

func (s *Server) run(ch ssh.Channel, line string) {
	s.Runs.Add(1)
	defer s.Runs.Add(-1)
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Env = append(os.Environ(), s.Env...)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: !s.NoGroup}
	cmd.Stdout, cmd.Stderr = ch, ch.Stderr()
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		refuse(ch, err)
		return
	}
	go func() {
		io.Copy(stdin, ch) // until the client closes the channel, or its half of it
		stdin.Close()
	}()
	cmd.Wait()
	if ws := cmd.ProcessState.Sys().(syscall.WaitStatus); ws.Signaled() {
		ch.SendRequest("exit-signal", false, ssh.Marshal(struct {
			Signal     string
			Core       bool
			Text, Lang string
		}{unix.SignalName(ws.Signal())[3:], false, "", ""}))
	} else {
		ch.SendRequest("exit-status", false, ssh.Marshal(struct{ Code uint32 }{uint32(ws.ExitStatus())}))
	}
}

// refuse says why a command could not be started, with the exit code that ssh
// has for its own troubles.
func refuse(ch ssh.Channel, err error) {
	fmt.Fprintln(ch.Stderr(), "sshtest:", err)
	ch.SendRequest("exit-status", false, ssh.Marshal(struct{ Code uint32 }{255}))
}
