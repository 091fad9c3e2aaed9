package survey

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
)

// RefusedCertificate is a peer certificate that the other end of a link doesn't accept.
type RefusedCertificate struct {
	Flaw       Flaw
	Host, File string
	By, CAFile string // the host that refuses it, and the file with the CAs that it trusts
	Name       string `json:",omitempty"` // the host name or address that it lacks
	// ServesClients says that clients see the same file, and may trust another CA than the peers do.
	ServesClients bool `json:",omitempty"`
}

// Flaw is why a certificate is refused.
type Flaw string

// The flaws.
const (
	Expired      Flaw = "expired"
	LacksName    Flaw = "lacks a name"
	ForeignCA    Flaw = "foreign CA"    // neither end trusts its CA
	DifferentCAs Flaw = "different CAs" // its own host trusts its CA
	OtherFlaw    Flaw = "other"
)

const (
	peerSection   = "peer-transport-security/"
	clientSection = "client-transport-security/"
)

func (p Peer) serverFile() string { return p.Settings[peerSection+"cert-file"] }

func (p Peer) clientFile() string {
	return cmp.Or(p.Settings[peerSection+"client-cert-file"], p.serverFile())
}

func (p Peer) hasAutoTLS() bool {
	return p.serverFile() == "" && p.Settings[peerSection+"auto-tls"] == "true"
}

// caFile is empty with peer-auto-tls, because etcd then verifies nothing.
func (p Peer) caFile() string {
	if p.hasAutoTLS() {
		return ""
	}
	return p.Settings[peerSection+"trusted-ca-file"]
}

// peerCredentials are what a member shows and trusts when it connects. A field is nil if its settings name no such file.
type peerCredentials struct {
	pair  *tls.Certificate
	chain []*x509.Certificate // of pair
	roots *x509.CertPool
}

func (p Peer) readCredentials(ctx context.Context) (c peerCredentials, err error) {
	files := []string{p.clientFile(), cmp.Or(p.Settings[peerSection+"client-key-file"], p.Settings[peerSection+"key-file"]), p.caFile()}
	texts := make([][]byte, len(files))
	err = lab.Each(files, func(i int, file string) (err error) {
		if file == "" {
			return nil
		}
		if !path.IsAbs(file) {
			return fmt.Errorf("the directory of %s is unknown", file)
		}
		texts[i], err = lab.ReadFile(ctx, p.Host, file)
		return err
	})
	if err != nil {
		return c, err
	}

	if p.caFile() != "" {
		c.roots = x509.NewCertPool()
		c.roots.AppendCertsFromPEM(texts[2])
	}
	if p.clientFile() == "" {
		return c, nil
	}
	pair, err := tls.X509KeyPair(texts[0], texts[1])
	if err != nil {
		return c, err
	}
	c.pair = &pair
	c.chain, err = x509.ParseCertificates(slices.Concat(pair.Certificate...))
	return c, err
}

// verify accepts any chain without a CA file, because the CAs of the member's system are unknown.
func (c peerCredentials) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage) error {
	if c.roots == nil {
		return nil
	}
	options := x509.VerifyOptions{Roots: c.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	for _, issuer := range chain[1:] {
		options.Intermediates.AddCert(issuer)
	}
	_, err := chain[0].Verify(options)
	return err
}

// findRefused checks the peer's certificate as the member would, and then why the peer has refused the member's. The text
// is empty if both are accepted.
func (p linkProbe) findRefused(ctx context.Context, url string, own peerCredentials, reply peerReply) (RefusedCertificate, string) {
	server := shownCertificate{holder: p.to, verifier: p.from, file: p.to.serverFile(), chain: reply.chain}
	if err := own.verify(reply.chain, x509.ExtKeyUsageServerAuth); err != nil {
		return server.explain(err)
	}
	// Without any alternative name, the common name counts for an etcd that was built with an old Go.
	leaf := reply.chain[0]
	host := address.Host(url)
	isLegacy := !hasNames(leaf) && leaf.Subject.CommonName == host && p.from.Record.Answer.Serves()
	if own.roots != nil && leaf.VerifyHostname(host) != nil && !isLegacy {
		return server.lacks(host)
	}
	if reply.answered || reply.silent {
		return RefusedCertificate{}, ""
	}
	return p.explainClientRefusal(ctx, host, own)
}

func hasNames(c *x509.Certificate) bool { return len(c.DNSNames)+len(c.IPAddresses) > 0 }

func (p linkProbe) explainClientRefusal(ctx context.Context, host string, own peerCredentials) (RefusedCertificate, string) {
	client := shownCertificate{holder: p.from, verifier: p.to, file: p.from.clientFile(), chain: own.chain}
	if own.pair == nil {
		return client.refuse(OtherFlaw, "is missing, because peer-cert-file is not set")
	}
	if theirs, err := p.to.credentials(); err == nil {
		if err := theirs.verify(own.chain, x509.ExtKeyUsageClientAuth); err != nil {
			return client.explain(err)
		}
	}

	leaf := own.chain[0]
	for _, key := range []string{"allowed-cn", "allowed-hostname"} {
		allowed := p.to.Settings[peerSection+key]
		if allowed != "" && allowed != leaf.Subject.CommonName && leaf.VerifyHostname(allowed) != nil {
			return client.refuse(OtherFlaw, fmt.Sprintf("is refused by %s, which has peer-cert-%s=%s", p.to.Name, key, allowed))
		}
	}
	// etcd takes a peer only from an address that its certificate names.
	if source := p.findSource(ctx, host); source != "" && hasNames(leaf) && leaf.VerifyHostname(source) != nil {
		return client.lacks(source)
	}
	return client.refuse(OtherFlaw, fmt.Sprintf("is refused by %s, which reads its CA file %s only when it starts", p.to.Name, p.to.caFile()))
}

// findSource finds the address from which the member connects to a host. It is empty if that is unknown.
func (p linkProbe) findSource(ctx context.Context, host string) string {
	ctx, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	addresses, err := address.Resolve(ctx, p.from.Host, cmp.Or(p.from.Names[host], host))
	if err != nil {
		return ""
	}
	source, _, err := address.FindSource(ctx, p.from.Host, addresses[0])
	if err != nil {
		return ""
	}
	return source
}

// shownCertificate is what one end of a link shows to the other.
type shownCertificate struct {
	holder, verifier *linkEnd
	file             string
	chain            []*x509.Certificate
}

func (s shownCertificate) refuse(flaw Flaw, predicate string) (RefusedCertificate, string) {
	refused := RefusedCertificate{Flaw: flaw, Host: s.holder.Name, File: s.file, By: s.verifier.Name, CAFile: s.verifier.caFile()}
	given := s.holder.Settings
	refused.ServesClients = s.file == given[clientSection+"cert-file"] && s.holder.caFile() != given[clientSection+"trusted-ca-file"]
	if s.file == "" {
		return refused, fmt.Sprintf("the peer certificate of %s %s", s.holder.Name, predicate)
	}
	return refused, fmt.Sprintf("the peer certificate %s on %s %s", s.file, s.holder.Name, predicate)
}

func (s shownCertificate) lacks(name string) (RefusedCertificate, string) {
	refused, why := s.refuse(LacksName, "is not valid for "+name)
	refused.Name = name
	return refused, why
}

// describeValidity is about the certificate of the chain that is not valid now.
func (s shownCertificate) describeValidity(invalid *x509.Certificate) string {
	when := "expired at " + invalid.NotAfter.UTC().Format(time.DateTime) + " UTC"
	if time.Now().Before(invalid.NotBefore) {
		when = "is not valid before " + invalid.NotBefore.UTC().Format(time.DateTime) + " UTC. Check the clock of the machine that issued it"
	}
	if !invalid.Equal(s.chain[0]) {
		return "has a CA that " + when
	}
	return when
}

// explain words an error of verify.
func (s shownCertificate) explain(err error) (RefusedCertificate, string) {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case isInvalid && invalid.Reason == x509.Expired:
		return s.refuse(Expired, s.describeValidity(invalid.Cert))
	case isInvalid && invalid.Reason == x509.IncompatibleUsage:
		return s.refuse(OtherFlaw, "needs both extended key usages, serverAuth and clientAuth")
	case !errors.As(err, new(x509.UnknownAuthorityError)):
		return s.refuse(OtherFlaw, "is invalid: "+err.Error())
	}

	untrusted := fmt.Sprintf("is not signed by a CA in %s on %s", s.verifier.caFile(), s.verifier.Name)
	own, err := s.holder.credentials()
	if err == nil && own.verify(s.chain, x509.ExtKeyUsageAny) != nil {
		return s.refuse(ForeignCA, untrusted)
	}
	return s.refuse(DifferentCAs, untrusted)
}
