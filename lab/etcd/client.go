package etcd

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

// The back-off between two dials. gRPC's own begins at one second and hides
// how fast a cluster comes back: a restart of 0.1 s looks like a flat second
// (FE41).
const (
	BackoffMin = 5 * time.Millisecond
	BackoffMax = 20 * time.Millisecond
)

// dialTimeout bounds one try to connect, TLS included. It must leave room for
// slow links, which some drills make.
const dialTimeout = 2 * time.Second

func dialOptions(c *lab.Cluster) []grpc.DialOption {
	return append(LoginOptions(c), backOffUpTo(c, BackoffMax))
}

func backOffUpTo(c *lab.Cluster, longest time.Duration) grpc.DialOption {
	return grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: c.Spec.Long(BackoffMin), Multiplier: 1.6, Jitter: 0.2, MaxDelay: c.Spec.Long(longest)},
		MinConnectTimeout: c.Spec.Long(dialTimeout),
	})
}

// Client makes a client for the given members, or for all nodes. It connects with the
// first request, so it also works for a cluster that is down. The caller closes it.
//
// Like every etcd client it repeats reads until a member answers, and writes until
// they are sent (FE42). So every request needs a ctx with a deadline.
func Client(c *lab.Cluster, through ...*lab.Node) (*clientv3.Client, error) {
	return clientWithKeepalive(c, lab.MinKeepalive, through)
}

// clientWithKeepalive is Client with another interval between pings, or with none for 0.
func clientWithKeepalive(c *lab.Cluster, keepalive time.Duration, through []*lab.Node) (*clientv3.Client, error) {
	if len(through) == 0 {
		through = c.Nodes
	}
	if len(through) == 0 {
		return nil, fmt.Errorf("client: there are no members to talk to")
	}
	cfg := StockConfig(c, keepalive, through)
	cfg.DialOptions = append(cfg.DialOptions, backOffUpTo(c, BackoffMax))
	return secure(c, cfg)
}

// StockConfig configures a client as an application would: the balancer, the retries and the back-off between
// dials are those of clientv3. A keepalive of 0 sends no pings. The caller adds the certificates.
func StockConfig(c *lab.Cluster, keepalive time.Duration, through []*lab.Node) clientv3.Config {
	var endpoints []string
	for _, m := range through {
		endpoints = append(endpoints, m.Etcd.ClientURL)
	}
	return clientv3.Config{
		Endpoints:            endpoints,
		DialOptions:          append(LoginOptions(c), ViaHosts(through...)),
		DialKeepAliveTime:    keepalive,
		DialKeepAliveTimeout: lab.KeepaliveTimeout,
		Logger:               zap.NewNop(),
	}
}

// StockClient makes a client of StockConfig that sends no pings. The caller closes it.
func StockClient(c *lab.Cluster, through []*lab.Node) (*clientv3.Client, error) {
	return secure(c, StockConfig(c, 0, through))
}

// Local makes a client that connects to one member from the member's host, so that
// faults on links don't affect it. The caller closes it.
func Local(c *lab.Cluster, m *lab.Node) (*clientv3.Client, error) {
	cfg := clientv3.Config{
		Endpoints:   []string{m.Etcd.LocalURL},
		DialOptions: memberOptions(c, m),
		Logger:      zap.NewNop(),
	}
	if c.TLS == nil && strings.HasPrefix(m.Etcd.LocalURL, "https://") { // Each host has its own client certificate.
		cfg.TLS = m.Etcd.HealthTLS.Clone()
	}
	return secure(c, cfg)
}

// secure makes a client that connects with the lab's certificates.
func secure(c *lab.Cluster, cfg clientv3.Config) (*clientv3.Client, error) {
	isPlain := !slices.ContainsFunc(cfg.Endpoints, func(url string) bool { return !strings.HasPrefix(url, "http://") })
	if creds := Credentials(c); creds != nil && !isPlain {
		cfg.TLS = c.TLS.Clone() // says that there is TLS; what is shown comes from creds
		cfg.DialOptions = append(cfg.DialOptions, grpc.WithTransportCredentials(creds))
	}
	return clientv3.New(cfg)
}

// ClientAs makes a client for one member with the login of a user: with a password, or
// with a certificate for the user's name. It works until ctx ends. The caller closes
// it.
func ClientAs(ctx context.Context, c *lab.Cluster, m *lab.Node, user, password string) (*clientv3.Client, error) {
	p, err := pki.Authority(c, pki.OldCA)
	if err != nil {
		return nil, err
	}
	name := user
	if password != "" {
		name = "nobody" // a token goes before the certificate's name, and this one may do nothing
	}
	pair, err := p.IssueClient(name)
	if err != nil {
		return nil, err
	}
	cert, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		return nil, err
	}
	cfg, err := ClientConfig(c)
	if err != nil {
		return nil, err
	}
	cfg.Certificates = []tls.Certificate{cert}
	out := clientv3.Config{Context: ctx, Endpoints: []string{m.Etcd.ClientURL}, TLS: cfg, DialOptions: append(dialOptions(c), ViaHosts(m)), Logger: zap.NewNop()}
	if password != "" {
		out.Username, out.Password = user, password
	}
	return clientv3.New(out)
}

// Password is a secret of the lab for a name; see PKI.Password.
func Password(c *lab.Cluster, name string) (string, error) {
	p, err := pki.Authority(c, pki.OldCA)
	if err != nil {
		return "", err
	}
	return p.Password(name), nil
}

// ViaHosts makes connections to the members' URLs the way their hosts are
// reached, which may be through a tunnel.
func ViaHosts(members ...*lab.Node) grpc.DialOption {
	hosts := map[string]lab.Host{}
	for _, m := range members {
		hosts[address.ParseURL(m.Etcd.ClientURL).Host], hosts[address.ParseURL(m.Etcd.LocalURL).Host] = m.Host, m.Host
	}
	return grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		if u := address.ParseURL(addr); u.Host != "" {
			addr = u.Host
		}
		if h := hosts[addr]; h != nil {
			return h.Dial(ctx, addr)
		}
		var d net.Dialer // a member that is no host of a lab
		return d.DialContext(ctx, "tcp", addr)
	})
}

// connect makes a connection to one member from its host, as Local does, but without
// retries. So a member that doesn't answer is noticed at once.
func connect(c *lab.Cluster, m *lab.Node, how ...grpc.DialOption) (*grpc.ClientConn, error) {
	u := address.ParseURL(m.Etcd.LocalURL)
	creds := insecure.NewCredentials()
	if u.Scheme == "https" {
		creds = Credentials(c)
		if creds == nil && m.Etcd.HealthTLS != nil { // each host has its own client certificate
			creds = credentials.NewTLS(m.Etcd.HealthTLS)
		}
		if creds == nil {
			return nil, fmt.Errorf("%s uses TLS at %s, but etcdrill has no certificates for it", m.Name, m.Etcd.LocalURL)
		}
	}
	how = append(append(memberOptions(c, m), grpc.WithTransportCredentials(creds), grpc.WithDisableServiceConfig()), how...)
	return grpc.NewClient("passthrough:///"+u.Host, how...)
}
