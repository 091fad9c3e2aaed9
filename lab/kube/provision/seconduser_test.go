package provision

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"testing"
)

func TestKubeadmsUserIsFoundAmongOthers(t *testing.T) {
	issue := func(name string) string {
		public, key, _ := ed25519.GenerateKey(nil)
		template := &x509.Certificate{Subject: pkix.Name{CommonName: name}}
		der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
		if err != nil {
			t.Fatal(err)
		}
		return base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	ca, user, err := parseConfig(fmt.Appendf(nil, `clusters:
- {name: another, cluster: {certificate-authority-data: bm8=}}
- {name: kubernetes, cluster: {certificate-authority-data: eWVz}}
contexts:
- {name: own, context: {cluster: kubernetes, user: kubernetes-admin}}
users:
- {name: ci, user: {token: x}}
- {name: dev, user: {client-certificate-data: %s, client-key-data: bm8=}}
- {name: kubernetes-admin, user: {client-certificate-data: %s, client-key-data: eWVz}}
`, issue("dev"), issue("kubernetes-admin")))
	if err != nil || string(ca) != "yes" || string(user.Key) != "yes" {
		t.Errorf("CA %q, key %q, %v", ca, user.Key, err)
	}
}
