package live

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports"
)

// Port is where pages are if no address says otherwise.
const Port = 8379

// ports is how many ports are tried.
const ports = 100

// Site is a server for pages. It answers only the requests of its own pages, see [Site.Serve].
type Site struct {
	listener net.Listener
	token    string // allows everything
	file     string // with the token
	port     int
	hosts    []string // by which it may be asked for
	local    bool     // only this machine can reach it
	csp      string
	server   *http.Server
	ctx      context.Context // ends with it
	stop     context.CancelFunc
}

// Open listens on an address, a port, or both; empty: this machine only. A port that is taken means the
// next one. The token is in a file of dir, whose name begins with the given one.
func Open(address, dir, name string) (*Site, error) {
	hashes, err := reports.ScriptHashes()
	if err != nil {
		return nil, err
	}
	l, err := listen(address)
	if err != nil {
		return nil, err
	}
	at := l.Addr().(*net.TCPAddr)
	s := &Site{listener: l, token: rand.Text(), port: at.Port, hosts: hostNames(at.IP), local: at.IP.IsLoopback(),
		csp: "default-src 'none'; style-src 'unsafe-inline'; script-src " + strings.Join(hashes, " ") + "; connect-src 'self'; frame-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'self'"}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.file = filepath.Join(dir, fmt.Sprintf("%s-%d.token", name, s.port))
	if err := s.saveToken(); err != nil {
		l.Close()
		return nil, fmt.Errorf("could not save the page's token: %w", err)
	}
	return s, nil
}

func (s *Site) saveToken() error {
	if err := os.MkdirAll(filepath.Dir(s.file), 0o700); err != nil {
		return err
	}
	return lab.ReplaceFile(s.file, 0o600, strings.NewReader(s.token+"\n"), false)
}

// listen takes the first free port from the wanted one on.
func listen(address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil { // one of both
		if host, port = address, ""; isNumber(address) {
			host, port = "", address
		}
		host = strings.Trim(host, "[]")
		if port != "" {
			host = "127.0.0.1"
		}
	}
	if address == "" {
		host = "127.0.0.1"
	}
	first, err := strconv.Atoi(cmp.Or(port, strconv.Itoa(Port)))
	if err != nil || first < 0 || first > 65535 {
		return nil, fmt.Errorf("port %q: expected a number up to 65535", port)
	}
	for n := first; ; n++ {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(n)))
		if err == nil || !errors.Is(err, syscall.EADDRINUSE) || n == first+ports || n == 65535 {
			return l, err
		}
	}
}

func isNumber(s string) bool {
	_, err := strconv.Atoi(s)
	return err == nil
}

// Serve answers requests until Close.
func (s *Site) Serve(pages http.Handler) {
	s.server = &http.Server{Handler: s.guard(pages), ReadHeaderTimeout: 10 * time.Second, BaseContext: func(net.Listener) context.Context { return s.ctx }}
	go s.server.Serve(s.listener)
}

// Address is how others reach this server, if they can.
func (s *Site) Address() string {
	host := "127.0.0.1"
	for _, name := range s.hosts[3:] {
		if ip := net.ParseIP(name); ip != nil && ip.IsGlobalUnicast() {
			host = name
			break
		}
	}
	return "http://" + net.JoinHostPort(host, strconv.Itoa(s.port))
}

// IsLocal tells whether only this machine can reach the pages.
func (s *Site) IsLocal() bool { return s.local }

// TokenFile is the file with the token, for programs.
func (s *Site) TokenFile() string { return s.file }

// Close ends all streams and the server.
func (s *Site) Close() error {
	s.stop()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	return errors.Join(s.server.Shutdown(ctx), os.Remove(s.file))
}
