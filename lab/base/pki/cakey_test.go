package pki_test

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

// guardedHost fails the test if a private key leaves it.
type guardedHost struct {
	testenv.Host
	t *testing.T
}

func (h guardedHost) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	out, err := h.Host.Run(ctx, c)
	if bytes.Contains(slices.Concat(out.Stdout, out.Stderr), []byte("PRIVATE KEY")) {
		h.t.Error("a command has printed a key")
	}
	return out, err
}

func (h guardedHost) Get(ctx context.Context, file string, to io.Writer) error {
	if filepath.Ext(file) == ".key" {
		h.t.Errorf("%s was fetched", file)
	}
	return h.Host.Get(ctx, file, to)
}

func save(t *testing.T, dir, name string, data []byte) string {
	t.Helper()
	file := filepath.Join(dir, name)
	testenv.Must(t, os.WriteFile(file, data, 0o600))
	return file
}

func TestAKeyIsComparedOnItsHost(t *testing.T) {
	ofRSA, noRSA := rsa.GenerateKey(rand.Reader, 1024)
	ofCurve, noCurve := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	other, noOther := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	_, ofEdwards, noEdwards := ed25519.GenerateKey(rand.Reader)
	testenv.Must(t, errors.Join(noRSA, noCurve, noOther, noEdwards))
	encode := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	asPKCS8 := func(key crypto.Signer) []byte {
		der, err := x509.MarshalPKCS8PrivateKey(key)
		testenv.Must(t, err)
		return encode("PRIVATE KEY", der)
	}
	sec1, err := x509.MarshalECPrivateKey(ofCurve)
	testenv.Must(t, err)
	asOpenSSL := slices.Concat(encode("EC PARAMETERS", []byte("curve")), encode("EC PRIVATE KEY", sec1))

	for name, c := range map[string]struct {
		of   crypto.Signer
		file []byte
		want pki.KeyState
	}{
		"RSA":                   {ofRSA, encode("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(ofRSA)), pki.KeyMatches},
		"RSA in PKCS 8":         {ofRSA, asPKCS8(ofRSA), pki.KeyMatches},
		"a curve":               {ofCurve, asOpenSSL, pki.KeyMatches},
		"Windows line ends":     {ofCurve, bytes.ReplaceAll(asPKCS8(ofCurve), []byte("\n"), []byte("\r\n")), pki.KeyMatches},
		"another key":           {ofCurve, asPKCS8(other), pki.KeyDiffers},
		"another kind of key":   {ofRSA, asPKCS8(other), pki.KeyDiffers},
		"an empty file":         {ofRSA, []byte{}, pki.KeyDiffers},
		"no file":               {ofRSA, nil, pki.KeyMissing},
		"no public key with it": {ofEdwards, asPKCS8(ofEdwards), pki.KeyUncompared},
	} {
		dir := t.TempDir()
		if c.file != nil {
			save(t, dir, "m.key", c.file)
		}
		got, err := pki.CompareKey(t.Context(), guardedHost{t: t}, filepath.Join(dir, "m.key"), &x509.Certificate{PublicKey: c.of.Public()})
		if got != c.want || err != nil {
			t.Errorf("%s: %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func newAuthority(t *testing.T) pki.Pair {
	t.Helper()
	ca, err := pki.New(time.Hour)
	testenv.Must(t, err)
	pair, err := ca.Pair()
	testenv.Must(t, err)
	return pair
}

func TestOnlyTheKeyOfTheCASigns(t *testing.T) {
	ca, foreign := newAuthority(t), newAuthority(t)
	onHost, here := t.TempDir(), t.TempDir()
	caFile := save(t, onHost, "ca.crt", ca.Cert)
	right, wrong := save(t, here, "right", ca.Key), save(t, here, "wrong", foreign.Key)
	hosts := []lab.Host{guardedHost{t: t}}
	expect := func(what string, local []string, want pki.CAKey) {
		t.Helper()
		if got, err := pki.FindSigner(t.Context(), hosts, caFile, local); got.CAKey != want || err != nil {
			t.Errorf("%s: %+v, %v, want %+v", what, got.CAKey, err, want)
		}
	}

	save(t, onHost, "ca.key", foreign.Key)
	expect("the keys of another CA", []string{wrong}, pki.CAKey{})
	expect("the key on this machine", []string{wrong, right}, pki.CAKey{Key: right, IsLocal: true})
	if _, err := pki.FindSigner(t.Context(), append(hosts, &ruletest.Host{Broken: lab.ErrNoHost}), caFile, nil); err == nil {
		t.Error("a host that can't be read was taken for one without the key")
	}
	expect("the key on the host", nil, pki.CAKey{Key: save(t, onHost, "ca-key.pem", ca.Key)})

	moved := pki.CAKey{Key: filepath.Join(here, "gone"), IsLocal: true}
	if _, err := moved.Load(t.Context(), hosts[0], caFile, []string{wrong}); err == nil {
		t.Error("the key of another CA was loaded")
	}
	signer, err := moved.Load(t.Context(), hosts[0], caFile, []string{right})
	testenv.Must(t, err)

	keyFile := filepath.Join(onHost, "new", "m.key")
	var first []byte
	for range 2 { // The second request must keep the key of the first one.
		request, err := pki.NewRequest(keyFile, "m", "192.0.2.7")
		testenv.Must(t, err)
		if first == nil {
			first = testenv.ReadFile(t, keyFile)
		}
		text, err := signer.SignRequest(request)
		testenv.Must(t, err)
		cert, err := pki.ParseCertificate(text)
		testenv.Must(t, err)
		if !signer.Issued(cert) || !pki.IsKeyOf(first, cert) || cert.VerifyHostname("192.0.2.7") != nil {
			t.Errorf("a certificate by %s for %s, or with another key", cert.Issuer, cert.IPAddresses)
		}
	}
}

func TestAFileWithoutAKeyIsRefused(t *testing.T) {
	ca, dir := newAuthority(t), t.TempDir()
	testenv.Must(t, pki.CheckKeyFile(save(t, dir, "ca.key", ca.Key)))
	for _, file := range []string{save(t, dir, "ca.crt", ca.Cert), dir, filepath.Join(dir, "none")} {
		if pki.CheckKeyFile(file) == nil {
			t.Errorf("%s was accepted", file)
		}
	}
}
