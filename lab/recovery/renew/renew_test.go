package renew_test

import (
	"context"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/renew"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// A renewal that is cut at any record can be rolled back to the old bytes. A complete one keeps the keys and the old files.
//
//test:needs labs
func TestRenewCertificates(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 0, nil)
	dir := b.Nodes[0].Host.Dir()
	read := func(file string) string { return string(testenv.ReadFile(t, file)) }
	save := func(name, text string) renew.File {
		testenv.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return renew.File{Node: "m1", Path: filepath.Join(dir, name)}
	}
	ca, err := pki.New(24 * time.Hour)
	testenv.Must(t, err)
	authority, err := ca.Pair()
	testenv.Must(t, err)
	old, err := ca.Sign(pki.Request{Name: "admin", Client: true, Until: time.Now().Add(time.Hour)})
	testenv.Must(t, err)
	const head, tail = "users:\n- user:\n    client-certificate-data: ", "\n    client-key-data: a2V5\n"
	kubeconfig := head + base64.StdEncoding.EncodeToString(old.Cert) + tail
	files, cas := []renew.File{save("peer.crt", string(old.Cert)), save("admin.conf", kubeconfig)}, []renew.File{save("ca.crt", string(authority.Cert))}
	run := func(o operation.Options) (*renew.Certificates, error) {
		op := &renew.Certificates{Files: files, CAs: cas}
		return op, operation.Run(t.Context(), b.Env, renew.Name, op, o)
	}

	copyKey := "copy the CA key to " + filepath.Join(dir, "ca.key") + " on m1"
	if _, err := run(operation.Options{}); err == nil || !strings.Contains(err.Error(), copyKey) {
		t.Fatalf("without the key of the CA: %v", err)
	}
	err = (&renew.Certificates{Files: files}).Decide(t.Context(), b.Env, nil)
	if err == nil || !strings.Contains(err.Error(), "no host has a valid CA") {
		t.Fatalf("without a CA, no key would help: %v", err)
	}
	save("ca.key", string(authority.Key))
	testenv.Must(t, lab.Until(t.Context(), "the next second, so that a new certificate ends later", func(context.Context) error {
		if cert, err := pki.ParseCertificate(old.Cert); err != nil || time.Until(cert.NotAfter) > time.Hour-2*time.Second {
			return errors.New("not yet")
		}
		return nil
	}))
	op, err := run(operation.Options{Written: operation.Cut(2)})
	for records := 3; operation.WasCut(err); records++ {
		if operation.Rollback(t.Context(), b.Env, recovery.Operations(), operation.Options{}) != nil {
			break // it was cut after its last record, and is complete
		}
		if read(files[0].Path) != string(old.Cert) || read(files[1].Path) != kubeconfig {
			t.Fatalf("the rollback after %d records did not bring the old files back", records-1)
		}
		op, err = run(operation.Options{Written: operation.Cut(records)})
	}
	if err != nil && !operation.WasCut(err) {
		t.Fatal(err)
	}
	embedded, err := base64.StdEncoding.DecodeString(strings.TrimSuffix(strings.TrimPrefix(read(files[1].Path), head), tail))
	testenv.Must(t, err)
	for i, text := range [][]byte{[]byte(read(files[0].Path)), embedded} {
		cert, err := pki.ParseCertificate(text)
		testenv.Must(t, err)
		renewal := op.Decided.Renewals[i]
		if !cert.NotAfter.After(renewal.Until) || !ca.Issued(cert) || !pki.IsKeyOf(old.Key, cert) || cert.Subject.CommonName != "admin" {
			t.Errorf("%s: %s until %s, the old one until %s", renewal.Path, cert.Subject, cert.NotAfter, renewal.Until)
		}
		if got, want := read(op.Kept(renewal)), []string{string(old.Cert), kubeconfig}[i]; got != want {
			t.Errorf("%s: the old file is not kept", renewal.Path)
		}
	}
}

//test:needs labs
func TestRefusedCertificateGetsTheTrustedCAAndTheMissingName(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 0, nil)
	dir := b.Nodes[0].Host.Dir()
	file := renew.File{Node: "m1", Path: filepath.Join(dir, "peer.crt")}
	trusted := renew.File{Node: "m1", Path: filepath.Join(dir, "ca.crt")}
	ca, err := pki.New(time.Hour)
	testenv.Must(t, err)
	authority, err := ca.Pair()
	testenv.Must(t, err)
	testenv.Must(t, os.WriteFile(trusted.Path, authority.Cert, 0o600))
	testenv.Must(t, os.WriteFile(filepath.Join(dir, "ca.key"), authority.Key, 0o600))
	foreign, err := pki.New(time.Hour)
	testenv.Must(t, err)
	old, err := foreign.Issue("peer", "old.test")
	testenv.Must(t, err)
	testenv.Must(t, os.WriteFile(file.Path, old.Cert, 0o600))

	op := &renew.Certificates{Files: []renew.File{file}, CAs: []renew.File{trusted},
		Corrections: []renew.Correction{{File: file, Names: []string{"192.0.2.7"}, CA: trusted}}}
	testenv.Must(t, operation.Run(t.Context(), b.Env, renew.Name, op, operation.Options{}))

	cert, err := pki.ParseCertificate(testenv.ReadFile(t, file.Path))
	testenv.Must(t, err)
	testenv.Must(t, errors.Join(cert.VerifyHostname("old.test"), cert.VerifyHostname("192.0.2.7")))
	if !ca.Issued(cert) || !pki.IsKeyOf(old.Key, cert) {
		t.Errorf("the certificate is by %s, or has another key", cert.Issuer)
	}
}
