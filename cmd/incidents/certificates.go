package main

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"time"
)

// pair is a certificate with its key.
type pair struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	pem, keyPEM []byte
}

// issue makes a certificate that is valid for a year. Without a CA, it makes one.
func issue(ca *pair, name, address string, until time.Time) (*pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: until.AddDate(-1, 0, 0), NotAfter: until}
	p := &pair{certificate: template, key: key}
	if ca == nil {
		ca = p
		template.IsCA = true
		template.BasicConstraintsValid = true
		template.KeyUsage = x509.KeyUsageCertSign
	} else {
		template.IPAddresses = []net.IP{net.ParseIP(address), net.IPv4(127, 0, 0, 1)}
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}

	der, unsigned := x509.CreateCertificate(rand.Reader, template, ca.certificate, key.Public(), ca.key)
	secret, err := x509.MarshalECPrivateKey(key)
	p.pem = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	p.keyPEM = pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: secret})
	return p, errors.Join(unsigned, err)
}

func (s *scene) issueCertificates(until time.Time) {
	valid := inHalfAYear()
	if s.ca == nil && s.err == nil {
		s.ca, s.err = issue(nil, "etcd-ca", "", valid)
	}
	for _, h := range s.hosts {
		server, noServer := issue(s.ca, h.name, h.address, until)
		client, noClient := issue(s.ca, "oracle", h.address, valid)
		s.err = cmp.Or(s.err, noServer, noClient)
		if s.err != nil {
			return
		}
		s.on([]*host{h}, "umask 077\n"+upload("$pki/ca.crt", s.ca.pem)+upload("$pki/ca.key", s.ca.keyPEM)+
			upload("$pki/server.crt", server.pem)+upload("$pki/server.key", server.keyPEM)+
			upload("$own/client.pem", slices.Concat(client.pem, client.keyPEM)))
	}
}

func inHalfAYear() time.Time { return time.Now().AddDate(0, 6, 0) }
