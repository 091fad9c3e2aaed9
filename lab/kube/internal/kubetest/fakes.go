// Package kubetest has imitated hosts for the tests of the Kubernetes packages.
package kubetest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"net"

	"github.com/etcdrill/etcdrill/lab"
)

// Filed is a host with files and one answer to commands.
type Filed struct {
	Scripted
	Files map[string]string
}

func NewFiled(says string, files map[string]string) Filed {
	return Filed{Scripted{Answer: func([]string) (string, error) { return says, nil }}, files}
}

func (Filed) Name() string { return "m1" }

func (h Filed) Get(_ context.Context, path string, to io.Writer) error {
	text, there := h.Files[path]
	if !there {
		return fs.ErrNotExist
	}
	_, err := io.WriteString(to, text)
	return err
}

// Host is this machine, as far as a client needs one.
type Host struct{ lab.Host }

func (Host) Addr() string { return "192.0.2.1" }

func (Host) Dir() string { return "/lab/hosts/m1" }

func (Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// NoService is an etcd that is not asked for anything.
type NoService struct{ lab.Service }

// NewNode is a node with an API server at a URL.
func NewNode(url string, trust *x509.CertPool) *lab.Node {
	m := &lab.Node{Name: "m1", Host: Host{}, Etcd: lab.Etcd{Service: NoService{}, LocalURL: "https://127.0.0.1:2379", PKI: "/lab/hosts/m1/pki"}}
	m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, URLs: []string{url}, TLS: &tls.Config{RootCAs: trust}}}
	return m
}

// Scripted is a host that answers commands with what a test says.
type Scripted struct {
	Host
	Answer func(argv []string) (string, error)
}

func (s Scripted) Run(_ context.Context, c lab.Cmd) (lab.Output, error) {
	text, err := s.Answer(c.Argv)
	if exit := (*lab.ExitError)(nil); errors.As(err, &exit) {
		exit.Output = lab.Output{Stderr: []byte(text)}
	}
	return lab.Output{Stdout: []byte(text)}, err
}
