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
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Cluster is what the endpoints have told.
type Cluster struct {
	*lab.Cluster // read-only. Its nodes are the members that answer
	// Members has a record for each member, and for each endpoint that leads to none. Their names are in their statuses.
	Members []*survey.Record
	List    etcd.Membership
	// Proxy is the endpoint of a gRPC proxy, if no other endpoint has told the member list that it hides.
	Proxy string
}

// Silence is an error if no endpoint has answered.
func (c *Cluster) Silence() error {
	if len(c.Nodes) > 0 {
		return nil
	}
	return errors.New(strings.Join(c.ListProblems(), "\n"))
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

// slowerWay is the least lab.Spec.Slower. Port-forwards and balancers are slow, and so is a login.
const slowerWay = 5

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
	slower := max(slowerWay, int(math.Ceil(o.Timeout.Seconds()/requestLimit.Seconds())))
	c := &Cluster{Cluster: &lab.Cluster{Spec: lab.Spec{Adopt: &access, Slower: slower}}}
	if c.TLS, err = loadTLS(access); err != nil {
		return nil, err
	}
	c.TLS.InsecureSkipVerify = o.SkipVerify

	typed := make([]*survey.Record, len(urls))
	lists := make([]etcd.Membership, len(urls))
	_ = lab.Each(urls, func(i int, url string) error {
		typed[i], lists[i] = askForList(ctx, c.Cluster, url)
		return nil
	})
	if err := c.chooseList(typed, lists); err != nil {
		return nil, err
	}
	c.addMembers(ctx, typed)
	return c, nil
}

// chooseList takes the member list of the endpoint that has applied most.
func (c *Cluster) chooseList(typed []*survey.Record, lists []etcd.Membership) error {
	var newest survey.Answer
	for i, m := range typed {
		status := m.Answer.Status
		if !status.Up {
			continue
		}
		if newest.Status.Up && status.Cluster != newest.Status.Cluster {
			return fmt.Errorf("--endpoints: %s and %s belong to different clusters, %s and %s: name only those of one",
				newest.URL, m.Answer.URL, newest.Status.Cluster, status.Cluster)
		}
		list := lists[i]
		if _, isProxy := list.ByID(0); isProxy { // it lists itself, without an ID
			c.Proxy = m.Answer.URL
			list = etcd.Membership{}
		}
		if len(c.List.Members) == 0 || len(list.Members) > 0 && status.Applied > newest.Status.Applied {
			newest = m.Answer
			c.List = list
		}
	}
	if len(c.List.Members) > 0 {
		c.Proxy = ""
	}
	c.ID = "endpoints-" + newest.Status.Cluster
	return nil
}

func (c *Cluster) addMembers(ctx context.Context, typed []*survey.Record) {
	c.Members = make([]*survey.Record, len(c.List.Members))
	_ = lab.Each(c.List.Members, func(i int, l etcd.Listed) error {
		c.Members[i] = c.findMember(ctx, l, typed)
		return nil
	})
	slices.SortFunc(c.Members, func(a, b *survey.Record) int { return strings.Compare(a.Answer.Status.Name, b.Answer.Status.Name) })
	for _, m := range typed {
		isSame := func(o *survey.Record) bool {
			return o.Answer.URL == m.Answer.URL || m.Answer.Status.Up && o.Member == m.Member
		}
		if !slices.ContainsFunc(c.Members, isSame) {
			c.Members = append(c.Members, m)
		}
	}
	for _, m := range c.Members {
		if m.Answer.Status.Up {
			c.Nodes = append(c.Nodes, c.NewNode(m))
		}
	}
}

// findMember prefers an advertised URL, because an endpoint may be a balancer that leads to another member each time.
func (c *Cluster) findMember(ctx context.Context, l etcd.Listed, typed []*survey.Record) *survey.Record {
	answer := c.askAdvertised(ctx, l, typed)
	at := slices.IndexFunc(typed, func(m *survey.Record) bool { return m.Member == l.HexID() })
	if at >= 0 && !answer.Status.Up {
		answer = typed[at].Answer
	}

	answer.Status.Name = cmp.Or(l.Name, l.HexID())
	answer.Status.ID = l.HexID()
	answer.Status.Cluster = etcd.HexID(c.List.Cluster)
	if slices.ContainsFunc(c.List.Members, func(o etcd.Listed) bool { return o.ID != l.ID && o.Name == l.Name }) {
		answer.Status.Name = l.HexID()
	}
	record := survey.NewRecord(answer)
	record.Members = c.List.Members
	return record
}

func (c *Cluster) askAdvertised(ctx context.Context, l etcd.Listed, typed []*survey.Record) survey.Answer {
	// An advertised URL may lead to a stranger from here, who must not get the password. Members accept the token.
	access := *c.Spec.Adopt
	access.Password = ""
	guarded := *c.Cluster
	guarded.Spec.Adopt = &access
	allowsPlain := slices.ContainsFunc(typed, func(m *survey.Record) bool { return strings.HasPrefix(m.Answer.URL, "http:") })

	answer := survey.Answer{Status: lab.Status{Error: "it advertises no usable client URL"}}
	for _, url := range l.ClientURLs {
		at := slices.IndexFunc(typed, func(m *survey.Record) bool { return m.Answer.URL == url })
		isAllowed := strings.HasPrefix(url, "https:") || strings.HasPrefix(url, "http:") && allowsPlain
		switch {
		case at >= 0:
			answer = typed[at].Answer
		case isAllowed && c.IsOutOfReach(answer):
			record, _ := ask(ctx, &guarded, url)
			answer = record.Answer
		}
		if !answer.Status.Up {
			continue
		}
		if answer.Status.ID == l.HexID() && answer.Status.Cluster == etcd.HexID(c.List.Cluster) {
			break
		}
		answer = survey.Answer{Status: lab.Status{Error: "another etcd answers at " + url}}
	}
	return answer
}

// IsOutOfReach tells that a member can't be reached from here, and nobody said that it could. It may well be up.
func (c *Cluster) IsOutOfReach(a survey.Answer) bool {
	return !a.Status.Up && !slices.Contains(c.Spec.Adopt.Direct.Endpoints, a.URL)
}

func ask(ctx context.Context, c *lab.Cluster, url string) (*survey.Record, etcd.Membership) {
	return survey.AskClientPort(ctx, c, newNode(c, address.HostPort(url), url), askLimit)
}

// askForList asks again if a load balancer may have chosen a learner, which tells no member list, or a member that is down.
func askForList(ctx context.Context, c *lab.Cluster, url string) (record *survey.Record, list etcd.Membership) {
	const tries = 5
	for range tries {
		record, list = ask(ctx, c, url)
		answer := record.Answer
		isLearner := answer.Status.Role == "learner"
		isBroken := answer.Refusal == etcd.OtherReason || answer.Refusal == etcd.NeedsClient
		if !isLearner && !isBroken || etcd.IsWrongPassword(errors.New(answer.Why)) {
			break
		}
	}
	return record, list
}

// ReadChain returns the certificates of the server that gave an answer, its own first, also if they have expired.
func (c *Cluster) ReadChain(ctx context.Context, a survey.Answer) (chain []*x509.Certificate) {
	url := a.URL
	if !strings.HasPrefix(url, "https:") || a.Refusal == etcd.ClosedPort || a.Refusal == etcd.NoAnswer {
		return nil
	}
	cfg := c.TLS.Clone()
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
func (c *Cluster) NewNode(m *survey.Record) *lab.Node {
	n := newNode(c.Cluster, m.Answer.Status.Name, m.Answer.URL)
	for _, l := range c.List.Members {
		if l.HexID() == m.Member && len(l.PeerURLs) > 0 {
			n.Etcd.PeerURL = l.PeerURLs[0]
		}
	}
	return n
}
