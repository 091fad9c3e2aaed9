package survey

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/lab/base/address"
)

// peerReply says how far one request to a peer port has come.
type peerReply struct {
	closed    bool // the connection was refused
	connected bool
	silent    bool                // there was no route, or no answer in time
	chain     []*x509.Certificate // of the server, its own first
	answered  bool                // in HTTP
	cluster   string              // the ID with which an etcd has answered
	text      string              // the beginning of its answer
}

func (r peerReply) isFromServer() bool { return r.cluster != "" || len(r.chain) > 0 }

func isHTTPS(url string) bool { return strings.HasPrefix(url, "https:") }

// call asks for the member list at a URL, from the host of p. shown may be nil.
func (p Peer) call(ctx context.Context, url string, shown *tls.Certificate, limit time.Duration) peerReply {
	return p.get(ctx, url, "/members", nil, shown, limit)
}

func (p Peer) get(ctx context.Context, url, path string, header http.Header, shown *tls.Certificate,
	limit time.Duration) (reply peerReply) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	u := address.ParseURL(url)
	raw, err := p.Host.Dial(ctx, net.JoinHostPort(cmp.Or(p.Names[u.Hostname()], u.Hostname()), u.Port()))
	if err != nil {
		return peerReply{closed: errors.Is(err, syscall.ECONNREFUSED), silent: ctx.Err() != nil || isUnreachable(err)}
	}
	context.AfterFunc(ctx, func() { _ = raw.Close() }) // a tunnel may know no deadlines
	reply.connected = true

	conn := raw
	if isHTTPS(url) {
		conn = tls.Client(raw, &tls.Config{
			ServerName: u.Hostname(),
			MinVersion: tls.VersionTLS12,
			// The caller verifies the chain, so that it can name the flaw. The request has no secret.
			InsecureSkipVerify: true,
			VerifyConnection: func(state tls.ConnectionState) error {
				reply.chain = state.PeerCertificates
				return nil
			},
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				return cmp.Or(shown, &tls.Certificate{}), nil
			},
		})
	}
	u.Path = path
	reply.cluster, reply.text, err = ask(conn, &http.Request{Method: http.MethodGet, URL: u, Header: header, Close: true})
	reply.answered = err == nil
	reply.silent = err != nil && ctx.Err() != nil
	return reply
}

func ask(conn net.Conn, request *http.Request) (cluster, text string, err error) {
	if err := request.Write(conn); err != nil {
		return "", "", err
	}
	const mostBytes = 1 << 20
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, mostBytes)), nil)
	if err != nil {
		return "", "", err
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, 100))
	return response.Header.Get("X-Etcd-Cluster-ID"), string(body), errors.Join(err, response.Body.Close())
}

// isUnreachable reads the text of an error, because sshd passes on nothing else.
func isUnreachable(err error) bool {
	text := strings.ToLower(err.Error())
	hasNoRoute := strings.Contains(text, syscall.EHOSTUNREACH.Error()) || strings.Contains(text, syscall.ENETUNREACH.Error())
	return hasNoRoute || errors.Is(err, context.DeadlineExceeded)
}
