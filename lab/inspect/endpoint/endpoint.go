// Package endpoint opens a cluster of which only client URLs are known, as etcdctl does. It changes nothing.
package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Cluster is what the endpoints have told.
type Cluster struct {
	*lab.Cluster          // read-only. Its nodes are the members that answer
	Members      []Member // all, and the endpoints that don't answer
	List         etcd.Membership
}

// Member is a member, or an endpoint that leads to none.
type Member struct {
	lab.Status
	URL string `json:"endpoint"`
	// NotCompared says that it can't be reached from here, and nobody said that it could. It may well be up.
	NotCompared bool `json:"notCompared,omitempty"`

	Refusal etcd.Refusal        `json:"-"`
	Chain   []*x509.Certificate `json:"-"` // of the server, its own first
	list    etcd.Membership
}

// State is a word for a table.
func (m Member) State() string {
	switch {
	case m.Up:
		return "up"
	case m.NotCompared:
		return "not compared"
	case m.Refusal == etcd.ClosedPort:
		return "down"
	}
	return "unknown"
}

// Problem says why a member didn't answer, and what to do.
func (m Member) Problem() string {
	if m.NotCompared {
		return fmt.Sprintf("%s is not compared, because it can't be reached from here (%s)", m.Name, m.Error)
	}
	return fmt.Sprintf("can't query %s: %s%s", m.URL, m.Error, map[etcd.Refusal]string{
		etcd.NeedsLogin:  ". Authentication is enabled: give --user, with a user that has the root role",
		etcd.NeedsClient: ". Give a client certificate that etcd accepts, with --cert and --key",
		etcd.OtherReason: ". Check the scheme, --cacert and the password. A login also needs a quorum",
	}[m.Refusal])
}

// Silence is an error if no endpoint has answered.
func (c *Cluster) Silence() error {
	if len(c.Nodes) > 0 {
		return nil
	}
	var errs []error
	for _, m := range c.Members {
		errs = append(errs, errors.New(m.Problem()))
	}
	return errors.Join(errs...)
}

// CheckAccess is an error if no key can be read. Some etcd versions tell their status to anybody.
func (c *Cluster) CheckAccess(ctx context.Context) error {
	if err := c.Silence(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(askLimit))
	defer cancel()
	var err error
	for _, n := range c.Nodes {
		if _, err = etcd.RevisionOf(ctx, c.Cluster, n, true); err == nil {
			return nil
		}
	}
	return fmt.Errorf("can't read from the cluster: %s. If authentication is enabled, give --user and its password, for a user with the root role", etcd.RefusalText(err))
}

// Both grow by lab.Spec.Slower.
const (
	askLimit     = 3 * time.Second
	requestLimit = 5 * time.Second
)

// Options are etcdctl's --insecure-skip-tls-verify and --command-timeout.
type Options struct {
	SkipVerify bool
	Timeout    time.Duration
}

// Open asks the endpoints, and then the other members at the URLs that they advertise. The paths in access are on this
// machine. Only wrong arguments are errors; see Silence.
func Open(ctx context.Context, endpoints []string, access lab.Adopt, o Options) (*Cluster, error) {
	urls, err := parseURLs(endpoints, access.CA != "" || access.Cert != "" || o.SkipVerify)
	if err != nil {
		return nil, err
	}
	access.Direct = &lab.Direct{Endpoints: urls, Token: new(atomic.Pointer[string])}
	slower := max(5, int(math.Ceil(o.Timeout.Seconds()/requestLimit.Seconds()))) // port-forwards and balancers are, and so is a login
	c := &Cluster{Cluster: &lab.Cluster{Spec: lab.Spec{Adopt: &access, Slower: slower}}}
	if c.TLS, err = loadTLS(access); err != nil {
		return nil, err
	}
	c.TLS.InsecureSkipVerify = o.SkipVerify

	typed := make([]Member, len(urls))
	_ = lab.Each(urls, func(i int, url string) error {
		typed[i] = ask(ctx, c.Cluster, url)
		return nil
	})
	var newest Member
	for _, m := range typed {
		if m.Up && newest.Up && m.Cluster != newest.Cluster {
			return nil, fmt.Errorf("--endpoints: %s and %s belong to different clusters, %s and %s: name only those of one", newest.URL, m.URL, newest.Cluster, m.Cluster)
		}
		if m.Up && (len(c.List.Members) == 0 || len(m.list.Members) > 0 && m.Applied > newest.Applied) {
			newest, c.List = m, m.list
		}
	}
	c.ID, c.Members = "endpoints-"+newest.Cluster, make([]Member, len(c.List.Members))
	_ = lab.Each(c.List.Members, func(i int, l etcd.Listed) error {
		c.Members[i] = c.findMember(ctx, l, typed)
		return nil
	})
	slices.SortFunc(c.Members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	for _, m := range typed {
		if !slices.ContainsFunc(c.Members, func(o Member) bool { return o.URL == m.URL || m.Up && o.ID == m.ID }) {
			c.Members = append(c.Members, m)
		}
	}
	for _, m := range c.Members {
		if m.Up {
			c.Nodes = append(c.Nodes, c.NewNode(m))
		}
	}
	return c, nil
}

// findMember prefers an advertised URL, because an endpoint may be a balancer that leads to another member each time.
func (c *Cluster) findMember(ctx context.Context, l etcd.Listed, typed []Member) Member {
	out := Member{Status: lab.Status{Error: "it advertises no usable client URL"}, NotCompared: true}
	// An advertised URL may lead to a stranger from here, who must not get the password. Members accept the token.
	access, guarded := *c.Spec.Adopt, *c.Cluster
	access.Password, guarded.Spec.Adopt = "", &access
	secure := !slices.ContainsFunc(typed, func(m Member) bool { return strings.HasPrefix(m.URL, "http:") })
	for _, url := range l.ClientURLs {
		if i := slices.IndexFunc(typed, func(m Member) bool { return m.URL == url }); i >= 0 {
			out = typed[i]
		} else if out.NotCompared && (strings.HasPrefix(url, "https:") || strings.HasPrefix(url, "http:") && !secure) {
			out = ask(ctx, &guarded, url)
			out.NotCompared = !out.Up
		}
		if out.Up && (out.ID != l.HexID() || out.Cluster != etcd.HexID(c.List.Cluster)) {
			out = Member{Status: lab.Status{Error: "another etcd answers at " + url}, NotCompared: true}
		} else if out.Up {
			break
		}
	}
	if i := slices.IndexFunc(typed, func(m Member) bool { return m.ID == l.HexID() }); i >= 0 && !out.Up {
		out = typed[i]
	}
	out.Name, out.ID, out.Cluster = cmp.Or(l.Name, l.HexID()), l.HexID(), etcd.HexID(c.List.Cluster)
	if slices.ContainsFunc(c.List.Members, func(o etcd.Listed) bool { return o.ID != l.ID && o.Name == l.Name }) {
		out.Name = l.HexID()
	}
	return out
}

func ask(ctx context.Context, c *lab.Cluster, url string) Member {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(askLimit))
	defer cancel()
	m := Member{URL: url, Status: lab.Status{Name: address.ParseURL(url).Host}}
	status, list, refusal, err := etcd.AskNode(ctx, c, newNode(c, m))
	if m.list, m.Refusal = list, refusal; err == nil {
		m.Status = status
	} else {
		m.Error = etcd.RefusalText(err)
	}
	if strings.HasPrefix(url, "https:") && (err == nil || refusal != etcd.ClosedPort && refusal != etcd.NoAnswer) {
		m.Chain = readChain(ctx, c.TLS, url)
	}
	return m
}

// readChain returns the certificates of a server, also if they have expired.
func readChain(ctx context.Context, cfg *tls.Config, url string) (chain []*x509.Certificate) {
	cfg = cfg.Clone()
	cfg.VerifyConnection = func(s tls.ConnectionState) error {
		chain = s.PeerCertificates
		if len(s.VerifiedChains) > 0 {
			chain = s.VerifiedChains[0]
		}
		return nil
	}
	conn, err := (&tls.Dialer{Config: cfg, NetDialer: &net.Dialer{Timeout: dialLimit}}).DialContext(ctx, "tcp", address.ParseURL(url).Host)
	if invalid := new(tls.CertificateVerificationError); errors.As(err, &invalid) {
		return invalid.UnverifiedCertificates
	}
	if err == nil {
		_ = conn.Close() // nothing was written
	}
	return chain
}

// NewNode is the node through which a member is asked.
func (c *Cluster) NewNode(m Member) *lab.Node {
	n := newNode(c.Cluster, m)
	for _, l := range c.List.Members {
		if l.HexID() == m.ID && len(l.PeerURLs) > 0 {
			n.Etcd.PeerURL = l.PeerURLs[0]
		}
	}
	return n
}
