package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Rotate renews the certificates of all hosts and of the lab's clients, without downtime.
// A member uses new certificates with its next connection.
//
// A new CA takes three rounds: all trust both CAs, all get certificates of the new CA,
// all trust only the new CA. A member reads its trusted CAs when it starts, so the
// first and the last round restart the members one after the other.
//
// The old certificates are kept on the hosts until the end, for a rollback.
type Rotate struct {
	CA bool `doc:"also replace the CA"`

	Decided RotatePlan `yaml:"-"`
}

// RotatePlan is the plan of a Rotate.
type RotatePlan struct {
	Was   state.Cluster
	Order []string // members, the leader last
	By    string   // name of the CA that issues the new certificates
}

func (r *Rotate) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) error {
	if e.Spec.IsAdopted() && e.TLS == nil {
		return lab.Failf("the cluster's clients use no TLS, so there are no certificates to rotate")
	}
	if err := refuseForeign(e); err != nil {
		return err
	}
	was, err := decide.Membership(ctx, reader, plan.ToRestart)
	if err != nil {
		return err
	}
	d := RotatePlan{Was: was, By: pki.OldCA}
	for _, x := range was.Members {
		if x.Down {
			return lab.Failf("%s does not answer, but a rotation needs all members. Start or replace it first", x.Name)
		}
		d.Order = append(d.Order, x.Name)
	}
	was.SortForChange(d.Order)
	present, err := findIssuer(ctx, e)
	if err != nil {
		return err
	}
	switch {
	case !r.CA:
		d.By = present
	case present == pki.NewCA:
		return lab.Failf("the CA was replaced before, and etcdrill can do that only once in a lab")
	default:
		d.By = pki.NewCA
	}
	r.Decided = d
	return nil
}

// findIssuer finds the CA that has issued all certificates.
func findIssuer(ctx context.Context, e *lab.Env) (string, error) {
	authorities := map[string]*pki.PKI{}
	for _, name := range []string{pki.OldCA, pki.NewCA} {
		p, err := pki.Issuer(e.Cluster, name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		authorities[name] = p
	}
	present, where := "", ""
	for _, m := range e.Nodes {
		for _, pair := range pki.Pairs {
			p, err := pki.GetPair(ctx, m, pair)
			if err != nil {
				return "", err
			}
			cert, err := pki.ParseCertificate(p.Cert)
			if err != nil {
				return "", fmt.Errorf("certificate %s of %s: %w", pair, m.Name, err)
			}
			by := ""
			for name, a := range authorities {
				if a != nil && a.Issued(cert) {
					by = name
				}
			}
			here := fmt.Sprintf("certificate %s of %s", pair, m.Name)
			if by == "" {
				return "", lab.Failf("%s was issued by %s, which is not one of this lab's CAs", here, cert.Issuer)
			}
			if present != "" && present != by {
				return "", lab.Failf("%s was issued by the %s CA, but %s by the %s one", here, by, where, present)
			}
			present, where = by, here
		}
	}
	return present, nil
}

func (r *Rotate) Steps(e *lab.Env) ([]operation.Step, error) {
	d := r.Decided
	c := builder{members.NewStepBuilder(e, d.Was, 0)}
	c.copyCertificates()
	both := []string{pki.OldCA, pki.NewCA}
	if r.CA {
		c.changeClientTrust("make the clients trust both CAs", both, []string{pki.OldCA})
		c.changeTrust(d.Order, "both CAs", both, []string{pki.OldCA}, func(ctx context.Context, e *lab.Env, m *lab.Node) error {
			return errors.Join(verifyAccess(ctx, e, m, pki.OldCA, true), verifyAccess(ctx, e, m, pki.NewCA, true))
		})
		c.renewServerAccess("trust both CAs", d.By, both, true, []string{pki.OldCA})
	} else {
		c.renewServerAccess("use a new certificate for etcd", d.By, []string{d.By}, false, []string{d.By})
	}
	for _, m := range e.Nodes {
		c.renewCertificates(m, d.By)
	}
	c.renewClientCertificate(d.By)
	if r.CA {
		order := slices.Clone(d.Order)
		if heir := d.Was.FindHeir(d.Was.Leader); heir != "" { // the leader since the first round
			order = append(slices.DeleteFunc(order, func(n string) bool { return n == heir }), heir)
		}
		c.changeTrust(order, "only the new CA", []string{pki.NewCA}, both, func(ctx context.Context, e *lab.Env, m *lab.Node) error {
			return errors.Join(verifyAccess(ctx, e, m, pki.NewCA, true), verifyAccess(ctx, e, m, pki.OldCA, false))
		})
		c.changeClientTrust("make the clients trust only the new CA", []string{pki.NewCA}, both)
		c.renewServerAccess("trust only the new CA", d.By, []string{pki.NewCA}, false, []string{pki.NewCA, pki.OldCA})
	}
	return c.FinishAndClean("the old certificates are deleted. Rotate again instead", c.removeOldCertificates)
}
