package pki

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// CAKey says where the key of a CA is. It is zero if none was found. Its fields are in journals.
type CAKey struct {
	Key string
	// IsLocal says that Key is a file of this machine. Otherwise it is on the host that has the CA certificate.
	IsLocal bool `json:",omitempty"`
}

// IsFound tells whether there is a key.
func (k CAKey) IsFound() bool { return k.Key != "" }

// CheckKeyFile refuses a file of this machine that has no key with which certificates can be signed.
func CheckKeyFile(file string) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return errors.New("it must be a regular file, because it is read more than once")
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	_, err = parseKey(data)
	return err
}

// FindKey looks for the key of a CA among files of this machine, and then in the directory of its certificate, by the names that
// kubeadm, openssl and cfssl give it. It reads no key from the host.
func FindKey(ctx context.Context, h lab.Host, caFile string, ca *x509.Certificate, local []string) (CAKey, error) {
	if file := findLocalKey(local, ca); file != "" {
		return CAKey{Key: file, IsLocal: true}, nil
	}

	files := ListKeyFiles(caFile)
	states := make([]KeyState, len(files))
	var reads []func(lab.Host) error
	for i, file := range files {
		reads = append(reads, func(h lab.Host) (err error) {
			states[i], err = CompareKey(ctx, h, file, ca)
			return err
		})
	}
	err := hostfs.Together(ctx, h, reads...)
	for _, wanted := range []KeyState{KeyMatches, KeyUncompared} {
		if at := slices.Index(states, wanted); at >= 0 {
			return CAKey{Key: files[at]}, nil
		}
	}
	return CAKey{}, err
}

// findLocalKey skips files that can't be read, because the command has checked those that it was given.
func findLocalKey(files []string, ca *x509.Certificate) string {
	for _, file := range files {
		if key, err := os.ReadFile(file); err == nil && IsKeyOf(key, ca) {
			return file
		}
	}
	return ""
}

// Load reads a CA that another tool has set up. A key of this machine may also be in one of the local files, because an operation
// can be resumed on another machine.
func (k CAKey) Load(ctx context.Context, h lab.Host, caFile string, local []string) (*PKI, error) {
	ca, err := lab.ReadFile(ctx, h, caFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", h.Name(), err)
	}
	if !k.IsLocal {
		key, unread := lab.ReadFile(ctx, h, k.Key)
		p, err := Parse(ca, key)
		if err := cmp.Or(unread, err); err != nil {
			return nil, fmt.Errorf("%s: %w", h.Name(), err)
		}
		return p, nil
	}

	for _, file := range append([]string{k.Key}, local...) {
		key, unread := os.ReadFile(file)
		if p, err := Parse(ca, key); unread == nil && err == nil {
			return p, nil
		}
	}
	return nil, fmt.Errorf("the CA key is no longer in %s on this machine. Give it with --ca-key", k.Key)
}

// Signer is a CA file that several hosts may have, with the key for one of its CAs.
type Signer struct {
	CAKey
	Host lab.Host // has the CA file, and the key unless that is local
	CAs  []*x509.Certificate
}

// FindSigner looks on all hosts for the key of a valid CA in a file. It returns an error only if it has found no key, and a host
// that may have one could not be read.
func FindSigner(ctx context.Context, hosts []lab.Host, caFile string, local []string) (found Signer, unread error) {
	for _, h := range hosts {
		cas, err := ReadCertificates(ctx, h, caFile)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			unread = cmp.Or(unread, err)
		}
		if len(found.CAs) == 0 {
			found = Signer{Host: h, CAs: cas}
		}
		for _, ca := range cas {
			isTrusted := slices.ContainsFunc(found.CAs, ca.Equal) // A host may have another CA at the same path.
			if !isTrusted || !ca.IsCA || ca.NotAfter.Before(time.Now()) {
				continue
			}
			key, err := FindKey(ctx, h, caFile, ca, local)
			if key.IsFound() {
				return Signer{CAKey: key, Host: h, CAs: found.CAs}, nil
			}
			unread = cmp.Or(unread, err)
		}
	}
	return found, unread
}

// EncodeCertificates makes a PEM file.
func EncodeCertificates(all []*x509.Certificate) (text []byte) {
	for _, cert := range all {
		text = append(text, certPEM(cert.Raw)...)
	}
	return text
}
