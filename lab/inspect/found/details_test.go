package found

import (
	"context"
	"encoding/base64"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/pki"
)

// printingHost prints the same for each command.
type printingHost struct {
	lab.Host
	text string
}

func (h printingHost) Run(context.Context, lab.Cmd) (lab.Output, error) {
	return lab.Output{Stdout: []byte(h.text)}, nil
}

func TestCertificatesInKubeconfigs(t *testing.T) {
	issuer, err := pki.New(time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := issuer.IssueClient("admin")
	if err != nil {
		t.Fatal(err)
	}
	want, err := pki.ParseCertificate(pair.Cert)
	if err != nil {
		t.Fatal(err)
	}
	data := base64.StdEncoding.EncodeToString(pair.Cert)
	var o Host
	err = o.readKubeconfigs(t.Context(), printingHost{text: "admin.conf:    client-certificate-data: " + data + "\n" +
		"super-admin.conf:    client-certificate-data: DATA+OMITTED\n" +
		"scheduler.conf:    client-certificate-data: \"" + data + "\"\r\n"})
	if err != nil || len(o.Certificates) != 2 {
		t.Fatalf("got %+v, want two certificates", o.Certificates)
	}
	for i, name := range []string{"admin.conf", "scheduler.conf"} {
		if c := o.Certificates[i]; c.File != "/etc/kubernetes/"+name || c.Renew != name || !c.Until.Equal(want.NotAfter) {
			t.Errorf("got %+v, want %s until %s", c, name, want.NotAfter)
		}
	}
}

// dialingHost answers each connection in the same way.
type dialingHost struct {
	lab.Host
	err error
}

func (dialingHost) Name() string { return "host" }

func (h dialingHost) Dial(context.Context, string) (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, h.err
}

func TestPortIsFreedOnlyIfItRefusesConnections(t *testing.T) {
	s := &Server{}
	s.explainLog([]byte(`{"level":"fatal","msg":"discovery failed","error":"listen tcp 127.0.0.1:2380: bind: address already in use"}`))
	for answer, want := range map[error]bool{nil: false, syscall.ETIMEDOUT: false, syscall.ECONNREFUSED: true} {
		if got := s.isPortFreed(t.Context(), dialingHost{err: answer}); got != want {
			t.Errorf("with %v: got %t, want %t", answer, got, want)
		}
	}
}
