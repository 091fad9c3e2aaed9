package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/etcdrill/etcdrill/lab"
)

// NewRequest makes a request for a certificate of the key in a file of this machine. It creates the key, unless there is one.
// names are host names or addresses.
func NewRequest(keyFile, commonName string, names ...string) ([]byte, error) {
	key, err := readOrCreateKey(keyFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", keyFile, err)
	}
	var named x509.Certificate
	for _, name := range names {
		AddName(&named, name)
	}
	request := &x509.CertificateRequest{Subject: pkix.Name{CommonName: commonName}, DNSNames: named.DNSNames, IPAddresses: named.IPAddresses}
	return x509.CreateCertificateRequest(rand.Reader, request, key)
}

func readOrCreateKey(file string) (crypto.Signer, error) {
	text, err := os.ReadFile(file)
	if err == nil {
		return parseKey(text)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if text, err = keyPEM(key); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return nil, err
	}
	return key, lab.ReplaceFile(file, 0o600, bytes.NewReader(text), true)
}

// SignRequest makes a certificate for servers and clients from a request of NewRequest. It is valid as long as the CA, because
// nothing renews it.
func (p *PKI) SignRequest(request []byte) ([]byte, error) {
	r, err := x509.ParseCertificateRequest(request)
	if err == nil {
		err = r.CheckSignature()
	}
	if err != nil {
		return nil, err
	}
	t := template(r.Subject.CommonName, p.Until())
	t.DNSNames, t.IPAddresses = r.DNSNames, r.IPAddresses
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	der, err := x509.CreateCertificate(rand.Reader, t, p.ca, r.PublicKey, p.key)
	if err != nil {
		return nil, err
	}
	return certPEM(der), nil
}
