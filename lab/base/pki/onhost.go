package pki

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	_ "embed"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// ReadCertificates reads the certificates in a file of a host. A key in the same file stays there. The error matches
// fs.ErrNotExist if the file is missing.
func ReadCertificates(ctx context.Context, h lab.Host, file string) (all []*x509.Certificate, err error) {
	const script = `exists "$1" || exit 0; echo found; must sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$1"`
	read := hostfs.Read(script, file)
	out, err := h.Run(ctx, read)
	if err != nil {
		return nil, hostfs.WithoutScript(err, read)
	}
	if len(out.Stdout) == 0 {
		return nil, fmt.Errorf("%s on %s: %w", file, h.Name(), fs.ErrNotExist)
	}
	for block, rest := pem.Decode(out.Stdout); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil { // etcd skips the others too.
			all = append(all, cert)
		}
	}
	return all, nil
}

// KeyState says how a key file relates to a certificate.
type KeyState string

// The zero KeyState means that it is unknown.
const (
	KeyMissing    KeyState = "missing"
	KeyMatches    KeyState = "matches"
	KeyDiffers    KeyState = "differs"
	KeyUncompared KeyState = "uncompared" // The file has a key without its public part, as Ed25519 keys usually are.
)

//go:embed comparekey.sh
var compareKeyScript string

// largestBareKey is the size in bytes of the largest private key that is stored without its public key.
const largestBareKey = 100

// CompareKey tests a key file on its host, so that the key doesn't leave it. Without a certificate, it only finds a missing file.
func CompareKey(ctx context.Context, h lab.Host, keyFile string, cert *x509.Certificate) (KeyState, error) {
	public := encodePublicKey(cert)
	compare := hostfs.Read(compareKeyScript, keyFile, public)
	out, err := h.Run(ctx, compare)
	if err != nil {
		return "", hostfs.WithoutScript(err, compare)
	}

	said := strings.TrimSpace(string(out.Stdout))
	switch {
	case said == "missing":
		return KeyMissing, nil
	case public == "":
		return KeyUncompared, nil
	case said == "match":
		return KeyMatches, nil
	}
	size, err := strconv.Atoi(said)
	if err != nil {
		return "", fmt.Errorf("%s: the test of %s gave no result", h.Name(), keyFile)
	}
	if size > 0 && size <= largestBareKey {
		return KeyUncompared, nil
	}
	return KeyDiffers, nil
}

// encodePublicKey returns bytes that the key file of a certificate has in each of its formats, or nothing.
func encodePublicKey(cert *x509.Certificate) string {
	if cert == nil {
		return ""
	}
	switch key := cert.PublicKey.(type) {
	case *rsa.PublicKey:
		return hex.EncodeToString(key.N.Bytes())
	case ed25519.PublicKey:
		return hex.EncodeToString(key)
	case *ecdsa.PublicKey:
		if point, err := key.Bytes(); err == nil {
			return hex.EncodeToString(point[1 : 1+len(point)/2]) // A compressed point has only this coordinate.
		}
	}
	return ""
}
