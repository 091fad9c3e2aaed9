// Package renew has the operation that signs expired or refused certificates again, with the CA of the cluster.
package renew

import (
	"bytes"
	"context"
	"crypto/x509"
	_ "embed"
	"encoding/base64"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Name is the name of Certificates in journals.
const Name = "renew-certificates"

// Certificates signs certificates again, with their old keys, names and lifetime. It needs only the hosts, so it works
// while no client can connect. etcd and the API server read a certificate for each new connection.
type Certificates struct {
	Files []File // certificates, and kubeconfigs that have one
	CAs   []File // those that may have signed them
	// Servers are nodes whose API server is restarted afterwards, as kubeadm asks. Before Kubernetes 1.33, a certificate that it
	// makes for itself expires after a year of uptime too.
	Servers []string `json:",omitempty"`
	// Corrections say how some of the Files must change.
	Corrections []Correction `json:",omitempty"`

	Decided Plan `yaml:"-"`
}

// File is a file on a node.
type File = plan.File

// Correction is what a certificate needs so that its peers accept it.
type Correction struct {
	File
	Names []string `json:",omitempty"` // host names and addresses to add
	CA    File     `json:",omitzero"`  // signs it in place of its own CA
}

func (c *Certificates) findCorrection(f File) Correction {
	for _, correction := range c.Corrections {
		if correction.File == f {
			return correction
		}
	}
	return Correction{}
}

// describe continues the name of the file.
func (c Correction) describe() (text string) {
	if len(c.Names) > 0 {
		text = " (also for " + strings.Join(c.Names, ", ") + ")"
	}
	if c.CA != (File{}) {
		text += fmt.Sprintf(" (with the CA in %s:%s)", c.CA.Node, c.CA.Path)
	}
	return text
}

// Plan is the plan of a renewal.
type Plan struct {
	Token    string
	Renewals []Renewal
}

// Renewal says which CA renews a certificate.
type Renewal struct {
	File
	Until time.Time // of the old one
	CA    File
	pki.CAKey
}

// Decide finds the key of each certificate's CA.
func (c *Certificates) Decide(ctx context.Context, e *lab.Env, _ *survey.Reader) error {
	var cas []authority
	for _, ca := range c.CAs {
		m, cert, err := readCertificate(ctx, e, ca)
		if err != nil {
			return err
		}
		key, err := pki.FindKey(ctx, m.Host, ca.Path, cert, e.Spec.Target().Adopt.CAKeys)
		if err != nil {
			return err
		}
		cas = append(cas, authority{File: ca, cert: cert, key: key})
	}
	c.Decided = Plan{Token: state.NewToken()}
	var missing unsigned
	for _, f := range c.Files {
		_, cert, err := readCertificate(ctx, e, f)
		if err != nil {
			return err
		}
		fits := func(a authority) bool { return cert.CheckSignatureFrom(a.cert) == nil }
		if ca := c.findCorrection(f).CA; ca != (File{}) {
			_, trusted, err := readCertificate(ctx, e, ca)
			if err != nil {
				return err
			}
			fits = func(a authority) bool { return a.cert.Equal(trusted) }
		}
		fitting := slices.DeleteFunc(slices.Clone(cas), func(a authority) bool { return !a.isValid() || !fits(a) })
		if at := slices.IndexFunc(fitting, func(a authority) bool { return a.key.IsFound() }); at >= 0 {
			c.Decided.Renewals = append(c.Decided.Renewals, Renewal{f, cert.NotAfter, fitting[at].File, fitting[at].key})
		} else {
			missing.add(f, fitting)
		}
	}
	return missing.listLacks().Refuse(e.Spec.Target())
}

// Steps has one step for each node.
func (c *Certificates) Steps(e *lab.Env) (steps []operation.Step, err error) {
	for _, m := range e.Nodes {
		own := slices.DeleteFunc(slices.Clone(c.Decided.Renewals), func(r Renewal) bool { return r.Node != m.Name })
		if len(own) == 0 {
			continue
		}
		each := func(do func(context.Context, *lab.Env, Renewal) error) func(context.Context, *lab.Env) error {
			return func(ctx context.Context, e *lab.Env) error {
				for _, r := range own {
					if err := do(ctx, e, r); err != nil {
						return fmt.Errorf("%s on %s: %w", r.Path, r.Node, err)
					}
				}
				return nil
			}
		}
		s := operation.Step{Do: each(c.renew), Verify: each(c.verifyRenewed), Undo: each(c.putBack)}
		var names []string
		for _, r := range own {
			names = append(names, path.Base(r.Path)+c.findCorrection(r.File).describe())
			s.Details = append(s.Details, r.Path)
		}
		s.Name = fmt.Sprintf("renew %s on %s", strings.Join(names, ", "), m.Name)
		steps = append(steps, s)
		if slices.Contains(names, "controller-manager.conf") || slices.Contains(names, "scheduler.conf") {
			steps = append(steps, operation.Step{Name: "restart the controller manager and the scheduler on " + m.Name, Do: func(ctx context.Context, e *lab.Env) error {
				_, err := e.Run(ctx, m.Host, atRoot(hostfs.Script(endKubeconfigUsers)))
				return err
			}})
		}
	}
	servers, err := control.FindNodes(e.Cluster, c.Servers)
	for _, m := range servers {
		steps = append(steps, operation.Step{Name: "restart the API server on " + m.Name, Limit: kube.RestartLimit,
			Do: func(ctx context.Context, e *lab.Env) error {
				_, err := e.Run(ctx, m.Host, hostfs.Script(restartServer))
				return err
			}})
	}
	return steps, err
}

//go:embed restartserver.sh
var restartServer string

// endKubeconfigUsers ends the programs that read their certificate only once. The kubelet starts them again.
const endKubeconfigUsers = `for p in /proc/[0-9]*; do
	case $(cat "$p/comm" 2>/dev/null) in kube-controller | kube-scheduler) ! grep -qs kubepods "$p/cgroup" || kill "${p#/proc/}" ;; esac
done; :`

// Kept is where the old file stays.
func (c *Certificates) Kept(r Renewal) string {
	return r.Path + "." + control.Before + "-" + c.Decided.Token
}

func (c *Certificates) renew(ctx context.Context, e *lab.Env, r Renewal) error {
	if c.verifyRenewed(ctx, e, r) == nil {
		return nil
	}
	nodes, err := control.FindNodes(e.Cluster, []string{r.CA.Node})
	if err != nil {
		return err
	}
	ca, err := r.Load(ctx, nodes[0].Host, r.CA.Path, e.Spec.Target().Adopt.CAKeys)
	if err != nil {
		return err
	}
	m, text, err := readText(ctx, e, r.File)
	if err != nil {
		return err
	}
	cert, replace := extract(text)
	correction := c.findCorrection(r.File)
	sign := ca.Reissue
	if correction.CA != (File{}) {
		sign = ca.SignAgain
	}
	cert, err = sign(cert, func(next *x509.Certificate) {
		for _, name := range correction.Names {
			pki.AddName(next, name)
		}
	})
	if err != nil {
		return err
	}
	if err := lab.WriteFile(ctx, m.Host, c.Kept(r)+".new", 0o600, replace(cert)); err != nil {
		return err
	}
	const script = `{ [ -e "$2" ] || copy "$(readlink -f -- "$1")" "$2"; } && rewrite "$2.new" "$1" && rm -f -- "$2.new"`
	_, err = e.Run(ctx, m.Host, atRoot(hostfs.Script(script, r.Path, c.Kept(r))))
	return err
}

func (c *Certificates) verifyRenewed(ctx context.Context, e *lab.Env, r Renewal) error {
	_, cert, err := readCertificate(ctx, e, r.File)
	if err != nil {
		return err
	}
	correction := c.findCorrection(r.File)
	// A corrected certificate may end with its CA, as the old one did.
	isOld := correction.File != r.File && cert.NotAfter.Equal(r.Until)
	if isOld || cert.NotAfter.Before(time.Now()) {
		return lab.Failf("the certificate is valid only until %s", cert.NotAfter.Format(time.DateOnly))
	}
	for _, name := range correction.Names {
		if cert.VerifyHostname(name) != nil {
			return lab.Failf("the certificate is not valid for %s", name)
		}
	}
	if correction.CA == (File{}) {
		return nil
	}
	_, ca, err := readCertificate(ctx, e, r.CA)
	if err == nil && cert.CheckSignatureFrom(ca) != nil {
		return lab.Failf("the certificate is not signed by the CA in %s", r.CA.Path)
	}
	return err
}

func (c *Certificates) putBack(ctx context.Context, e *lab.Env, r Renewal) error {
	m, err := e.Node(r.Node)
	if err == nil {
		_, err = e.Run(ctx, m.Host, atRoot(hostfs.Script(`rm -f -- "$2.new"; [ ! -e "$2" ] || { rewrite "$2" "$1" && rm -f -- "$2"; }`, r.Path, c.Kept(r))))
	}
	return err
}

// atRoot lets a command run on a host that has no directory of etcdrill.
func atRoot(c lab.Cmd) lab.Cmd {
	c.Dir = "/"
	return c
}

func readText(ctx context.Context, e *lab.Env, f File) (*lab.Node, []byte, error) {
	m, err := e.Node(f.Node)
	if err != nil {
		return nil, nil, err
	}
	text, err := lab.ReadFile(ctx, m.Host, f.Path)
	return m, text, err
}

func readCertificate(ctx context.Context, e *lab.Env, f File) (*lab.Node, *x509.Certificate, error) {
	m, text, err := readText(ctx, e, f)
	if err != nil {
		return nil, nil, err
	}
	pem, _ := extract(text)
	cert, err := pki.ParseCertificate(pem)
	if err != nil {
		err = fmt.Errorf("%s on %s: %w", f.Path, f.Node, err)
	}
	return m, cert, err
}

// extract finds the certificate in a PEM file or a kubeconfig. replace returns the file with another one.
func extract(text []byte) (cert []byte, replace func(cert []byte) []byte) {
	cert, encoded := kube.FindOwnCertificate(text)
	if encoded == nil {
		return text, func(cert []byte) []byte { return cert }
	}
	return cert, func(cert []byte) []byte {
		return bytes.ReplaceAll(text, encoded, base64.StdEncoding.AppendEncode(nil, cert))
	}
}
