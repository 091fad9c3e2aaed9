package survey

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

func (l *lackList) checkFiles() {
	has := l.Equipment
	if has.UnknownFiles != "" {
		l.doubt(LackOfCertificate, "not all certificates of %s could be checked, because %s", l.Name, has.UnknownFiles)
	}
	var unissued []Pair
	for _, p := range has.Pairs {
		if p.Issuer != nil && p.Cert.Presence == Missing {
			unissued = append(unissued, p)
			continue
		}
		l.checkPresence(p.Cert, "")
		l.checkPresence(p.Key, "")
		if p.Cert.Presence == Present {
			l.checkPair(p)
		}
	}
	l.checkIssuers(unissued)
	for _, f := range has.Files {
		l.checkPresence(f, ". Copy it from another member's host")
	}
}

func (l *lackList) checkPresence(f File, fix string) {
	host := cmp.Or(f.Source, l.Name)
	switch {
	case f.Unknown != "":
		l.doubt(LackOfCertificate, "%s on %s could not be checked: %s", f.Path, host, f.Unknown)
	case f.Presence == Missing:
		l.add(LackOfCertificate, "the host of %s has no file %s, which etcd's settings refer to%s", host, f.Path, fix)
	}
}

func (l *lackList) checkPair(p Pair) {
	subject := fmt.Sprintf("the certificate %s on %s", p.Cert.Path, l.Name)
	if len(p.Chain) == 0 {
		l.add(LackOfCertificate, "%s on %s has no certificate in it", p.Cert.Path, l.Name)
		return
	}
	switch p.KeyState {
	case pki.KeyDiffers:
		l.add(LackOfCertificate, "%s doesn't match its key %s", subject, p.Key.Path)
	case pki.KeyUncompared:
		l.doubt(LackOfCertificate, "whether %s matches its key is unknown, because %s has no public key", subject, p.Key.Path)
	}
	if p.IsForPeers && l.Demand.IsAlone { // etcd loads the pair, but shows it to nobody.
		return
	}

	leaf, now := p.Chain[0], l.Equipment.At
	switch {
	case now.After(leaf.NotAfter):
		l.add(LackOfCertificate, "%s expired on %s", subject, formatMoment(leaf.NotAfter))
	case now.Before(leaf.NotBefore):
		l.add(LackOfCertificate, "%s is not valid before %s", subject, formatMoment(leaf.NotBefore))
	default:
		l.checkTrust(p, subject)
	}
	// Without any alternative name, the common name counts for an etcd that was built with an old Go.
	isLegacy := !hasNames(leaf) && leaf.Subject.CommonName == p.Name
	if p.Name != "" && !isLegacy && leaf.VerifyHostname(p.Name) != nil {
		l.add(LackOfCertificate, "%s is not valid for %s", subject, p.Name)
	}
}

func formatMoment(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

func (l *lackList) checkTrust(p Pair, subject string) {
	if p.Issuer != nil {
		if err := p.verify(p.Issuer.CAs, l.Equipment.At); err != nil {
			l.add(LackOfCertificate, "%s is not accepted by the members, which trust the CA in %s: %s", subject, p.Issuer.File, err)
		}
		return
	}
	if !p.IsForPeers {
		return
	}
	for _, peer := range l.Demand.Peers {
		if err := p.verify(peer.Equipment.PeerCAs, l.Equipment.At); err != nil && peer != l.Record {
			l.add(LackOfCertificate, "%s is not accepted by %s: %s", subject, peer.Name, err)
			return
		}
	}
}

// verify accepts the pair if the CAs are unknown.
func (p Pair) verify(cas []*x509.Certificate, now time.Time) error {
	if len(cas) == 0 {
		return nil
	}
	options := x509.VerifyOptions{Roots: newPool(cas), Intermediates: newPool(p.Chain[1:]), CurrentTime: now}
	for _, usage := range p.Usages {
		options.KeyUsages = []x509.ExtKeyUsage{usage}
		if _, err := p.Chain[0].Verify(options); err != nil {
			return err
		}
	}
	return nil
}

func newPool(all []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range all {
		pool.AddCert(cert)
	}
	return pool
}

// checkIssuers names in one sentence all files of a CA that can't sign, so that the owner can supply them at once.
func (l *lackList) checkIssuers(unissued []Pair) {
	for _, first := range unissued {
		var files []string
		for _, p := range unissued {
			certificate := fmt.Sprintf("%s (for %s)", p.Cert.Path, cmp.Or(p.Name, l.Name))
			if p.Issuer.File == first.Issuer.File && !slices.Contains(files, certificate) {
				files = append(files, certificate, p.Key.Path)
			}
		}
		supply := fmt.Sprintf("Put these files on %s: %s", l.Name, lab.JoinAll(files))

		issuer := first.Issuer
		isValid := func(ca *x509.Certificate) bool { return ca.NotAfter.After(l.Equipment.At) }
		switch {
		case issuer.HasKey:
		case issuer.Unknown != "":
			l.doubt(LackOfCAKey, "%s needs a certificate, and whether a host has the CA key is unknown: %s", l.Name, issuer.Unknown)
		case issuer.File == "":
			l.add(LackOfCertificate, "%s needs a certificate, but the members' settings name no CA. %s", l.Name, supply)
		case !slices.ContainsFunc(issuer.CAs, isValid):
			l.add(LackOfCertificate, "%s needs a certificate, but %s has no CA that is still valid", l.Name, issuer.File)
		default:
			l.add(LackOfCAKey, "%s needs a certificate, but no host has the key of the CA in %s. %s", l.Name, issuer.File, supply)
		}
	}
}
