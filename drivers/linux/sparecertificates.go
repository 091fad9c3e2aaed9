package linux

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// The hidden first arguments with which an executable is to call Request and Sign.
const (
	RequestWord = "__request"
	SignWord    = "__sign"
)

// Request prints a request for a certificate on the host of a new member, so that its key never leaves that host. The arguments
// are the key file, the common name and the other names. It returns the exit code.
func Request(args []string) int {
	if len(args) < 2 {
		return finishWord(nil, errors.New("expected a key file and a name"))
	}
	return finishWord(pki.NewRequest(args[0], args[1], args[2:]...))
}

// Sign signs the request on standard input on the host that has the CA key, so that this key never leaves that host. The arguments
// are the files of the CA. It returns the exit code.
func Sign(args []string) int { return finishWord(signInput(args)) }

func signInput(args []string) ([]byte, error) {
	if len(args) != 2 {
		return nil, errors.New("expected a CA certificate and its key")
	}
	certificates, noCA := os.ReadFile(args[0])
	key, noKey := os.ReadFile(args[1])
	request, noRequest := io.ReadAll(os.Stdin)
	ca, err := pki.Parse(certificates, key)
	if err := cmp.Or(noCA, noKey, noRequest, err); err != nil {
		return nil, err
	}
	return ca.SignRequest(request)
}

func finishWord(output []byte, err error) int {
	if err == nil {
		_, err = os.Stdout.Write(output)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func (l *linuxLab) listMemberHosts() (hosts []lab.Host) {
	for i, n := range l.record.Nodes {
		if n.Found != nil && !n.Found.Spare {
			hosts = append(hosts, l.raw[i])
		}
	}
	return hosts
}

// issuePairs puts the certificates and CA files on a spare host that it doesn't have yet.
func (l *linuxLab) issuePairs(ctx context.Context, h lab.Host, n Node) error {
	pairs := settings.ListPairs(l.record.Nodes[0].Found.Start, n.Found.Start)
	var unsigned []string
	for _, p := range pairs {
		hasCert, noCert := hasFile(ctx, h, p.Cert)
		hasCA, noCA := hasFile(ctx, h, p.CA)
		if err := cmp.Or(noCert, noCA); err != nil {
			return err
		}
		if hasCert && (hasCA || p.Issuer == "") {
			continue
		}

		signer, unread := l.findSigner(ctx, p.Issuer)
		var err error
		if !hasCA && len(signer.CAs) > 0 {
			err = lab.WriteFile(ctx, h, p.CA, 0o644, pki.EncodeCertificates(signer.CAs))
		}
		switch {
		case err != nil, hasCert:
		case signer.IsFound():
			err = l.issue(ctx, h, n, p, signer)
		case unread != nil:
			err = unread
		default:
			unsigned = append(unsigned, p.Cert+" with its key "+p.Key)
		}
		if err != nil {
			return fmt.Errorf("certificates of %s: %w", n.Name, err)
		}
	}
	if len(unsigned) > 0 {
		return lab.Failf("%s needs a certificate, but no host has the key of the CA. Put these files there: %s",
			n.Name, lab.JoinAll(unsigned))
	}
	return nil
}

// hasFile takes an empty path for a file that isn't needed.
func hasFile(ctx context.Context, h lab.Host, file string) (bool, error) {
	if file == "" {
		return true, nil
	}
	_, err := pki.ReadCertificates(ctx, h, file)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (l *linuxLab) findSigner(ctx context.Context, caFile string) (pki.Signer, error) {
	if caFile == "" {
		return pki.Signer{}, nil
	}
	return pki.FindSigner(ctx, l.listMemberHosts(), caFile, l.Spec.Target().Adopt.CAKeys)
}

// issue makes one certificate. Only the request and the certificate travel between the machines.
func (l *linuxLab) issue(ctx context.Context, h lab.Host, n Node, p settings.IssuedPair, signer pki.Signer) error {
	commonName, names := "", []string{address.Host(n.Found.PeerURL)}
	for _, use := range settings.ListPairs(l.record.Nodes[0].Found.Start, n.Found.Start) {
		if use.Cert == p.Cert { // Clients and peers may see the same certificate.
			commonName = cmp.Or(commonName, use.CommonName)
			names = append(names, use.ListNames(n.Found.Name, n.Addr)...)
		}
	}
	argv := []string{path.Join(n.bin(), "etcdrill"), RequestWord, p.Key, cmp.Or(commonName, n.Found.Name)}
	request, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: append(argv, names...)})
	if err != nil {
		return err
	}
	cert, err := l.signRequest(ctx, signer, p.Issuer, request.Stdout)
	if err != nil {
		return err
	}
	return lab.WriteFile(ctx, h, p.Cert, 0o644, cert)
}

// signRequest signs on the machine that has the CA key.
func (l *linuxLab) signRequest(ctx context.Context, signer pki.Signer, caFile string, request []byte) ([]byte, error) {
	if signer.IsLocal {
		ca, err := signer.Load(ctx, signer.Host, caFile, nil)
		if err != nil {
			return nil, err
		}
		return ca.SignRequest(request)
	}
	for _, n := range l.record.Nodes {
		if n.Name == signer.Host.Name() {
			argv := []string{path.Join(n.bin(), "etcdrill"), SignWord, caFile, signer.Key}
			out, err := signer.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: argv, Stdin: bytes.NewReader(request)})
			return out.Stdout, err
		}
	}
	return nil, fmt.Errorf("%s has the CA key, but is no node of the cluster", signer.Host.Name())
}
