package pki

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"
	"time"
)

// ParseCertificate reads the first certificate of a PEM file.
func ParseCertificate(data []byte) (*x509.Certificate, error) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return x509.ParseCertificate(block.Bytes)
		}
	}
	return nil, errors.New("the file has no certificate")
}

// Parse reads an authority that another tool has made.
func Parse(ca, key []byte) (*PKI, error) {
	signer, err := parseKey(key)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(ca); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && cert.IsCA && IsKeyOf(key, cert) {
			return &PKI{ca: cert, key: signer, valid: time.Until(cert.NotAfter)}, nil
		}
	}
	return nil, errors.New("the key does not match the CA certificate")
}

// Until is when the authority expires.
func (p *PKI) Until() time.Time { return p.ca.NotAfter }

// ListKeyFiles lists where kubeadm, openssl and cfssl put the key of an authority, beside its certificate.
func ListKeyFiles(ca string) []string {
	base := strings.TrimSuffix(ca, path.Ext(ca))
	return []string{base + ".key", base + "-key.pem", base + ".key.pem", base + "-key" + path.Ext(ca)}
}

// Reissue signs a certificate of this authority again, after change has changed its names. It keeps its key and its
// uses, and lasts as long as it did, from now on. What follows the certificate in its file stays.
func (p *PKI) Reissue(cert []byte, change func(*x509.Certificate)) ([]byte, error) {
	was, err := ParseCertificate(cert)
	if err != nil {
		return nil, err
	}
	if !p.Issued(was) {
		return nil, fmt.Errorf("the certificate was not issued by %s", p.ca.Subject)
	}
	return p.SignAgain(cert, change)
}

// SignAgain is Reissue for a certificate of any authority.
func (p *PKI) SignAgain(cert []byte, change func(*x509.Certificate)) ([]byte, error) {
	was, err := ParseCertificate(cert)
	if err != nil {
		return nil, err
	}
	lifetime := was.NotAfter.Sub(was.NotBefore) - Early
	if lifetime < time.Minute { // The new certificate would expire before anything could use it.
		lifetime = 365 * 24 * time.Hour
	}
	until := time.Now().Add(lifetime)
	if until.After(p.Until()) {
		until = p.Until()
	}
	now := template("", until)
	now.Subject, now.KeyUsage, now.ExtKeyUsage, now.BasicConstraintsValid = was.Subject, was.KeyUsage, was.ExtKeyUsage, was.BasicConstraintsValid
	now.DNSNames, now.URIs, now.EmailAddresses, now.IPAddresses = was.DNSNames, was.URIs, was.EmailAddresses, was.IPAddresses
	change(now)
	der, err := x509.CreateCertificate(rand.Reader, now, p.ca, was.PublicKey, p.key)
	if err != nil {
		return nil, err
	}
	if old := certPEM(was.Raw); bytes.Contains(cert, old) {
		return bytes.Replace(cert, old, certPEM(der), 1), nil
	}
	return certPEM(der), nil
}

// AddName makes a certificate that is not signed yet good for a host name or an address.
func AddName(c *x509.Certificate, name string) {
	switch ip := net.ParseIP(name); {
	case ip == nil && !slices.Contains(c.DNSNames, name):
		c.DNSNames = append(c.DNSNames, name)
	case ip != nil && !slices.ContainsFunc(c.IPAddresses, ip.Equal):
		c.IPAddresses = append(c.IPAddresses, ip)
	}
}

// parseKey reads a private key as openssl, cfssl and kubeadm write it.
func parseKey(data []byte) (crypto.Signer, error) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		switch block.Type {
		case "RSA PRIVATE KEY":
			return x509.ParsePKCS1PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			return x509.ParseECPrivateKey(block.Bytes)
		case "PRIVATE KEY":
			key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
			if err != nil {
				return nil, err
			}
			if signer, ok := key.(crypto.Signer); ok {
				return signer, nil
			}
			return nil, errors.New("the key can't sign")
		case "ENCRYPTED PRIVATE KEY":
			return nil, errors.New("the key is password-protected")
		}
	}
	return nil, errors.New("the file has no private key")
}

// IsKeyOf tells whether a file has the private key of a certificate.
func IsKeyOf(key []byte, cert *x509.Certificate) bool {
	signer, err := parseKey(key)
	if err != nil {
		return false
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(cert.PublicKey)
}
