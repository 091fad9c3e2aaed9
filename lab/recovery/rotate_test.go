package recovery_test

import (
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/upgrade"
)

// shown is which authority has issued what all hosts show, "both" when it is
// not one.
func (b *bench) shown() string {
	b.t.Helper()
	by := ""
	for _, m := range b.Nodes {
		p, err := pki.GetPair(b.t.Context(), m, "server")
		if err != nil {
			b.t.Fatal(err)
		}
		cert, err := pki.ParseCertificate(p.Cert)
		if err != nil {
			b.t.Fatal(err)
		}
		old, err := pki.Authority(b.Cluster, pki.OldCA)
		if err != nil {
			b.t.Fatal(err)
		}
		is := pki.NewCA
		if old.Issued(cert) {
			is = pki.OldCA
		}
		if by != "" && by != is {
			return "both"
		}
		by = is
	}
	return by
}

//test:needs labs
func TestRotate(t *testing.T) {
	b := up(t, 1, 1)
	b.Put(t, "kept", "1")
	rotate := func(ca bool, o operation.Options) error {
		return operation.Run(t.Context(), b.Env, "rotate", &upgrade.Rotate{CA: ca}, o)
	}
	first, err := pki.GetPair(t.Context(), b.Nodes[0], "server")
	if err != nil {
		t.Fatal(err)
	}
	if err := rotate(false, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	second, err := pki.GetPair(t.Context(), b.Nodes[0], "server")
	if err != nil || string(first.Cert) == string(second.Cert) || b.shown() != pki.OldCA {
		t.Errorf("the same certificate as before, or by another authority (%s), %v", b.shown(), err)
	}

	// A single member cannot be restarted without an outage: that has to be allowed.
	b.says(rotate(true, operation.Options{}), "would lose quorum")
	// Cut when the member is down in the last round, and taken back.
	if err := rotate(true, operation.Options{BreakQuorum: true, Written: operation.Cut(23)}); !operation.WasCut(err) {
		t.Fatal(err)
	}
	if got := b.shown(); got != pki.NewCA {
		t.Errorf("cut in the last round: certificates by %s", got)
	}
	if err := operation.Rollback(t.Context(), b.Env, recovery.Operations(), operation.Options{}); err != nil {
		t.Fatal(err)
	}
	third, err := pki.GetPair(t.Context(), b.Nodes[0], "server")
	if err != nil || string(third.Cert) != string(second.Cert) || string(third.Key) != string(second.Key) {
		t.Errorf("taken back: not the certificate of before, %v", err)
	}
	b.Has(t, "kept", "1")

	if err := rotate(true, operation.Options{BreakQuorum: true}); err != nil {
		t.Fatal(err)
	}
	if got := b.shown(); got != pki.NewCA {
		t.Errorf("at the end: certificates by %s", got)
	}
	b.Has(t, "kept", "1")
	b.refused(rotate(true, operation.Options{BreakQuorum: true}), "the CA was replaced before")
	if left := b.left("before-*"); left != "" {
		t.Errorf("left: %s", left)
	}
	if here, err := filepath.Glob(filepath.Join(pki.Dir(b.Cluster), "before-*")); err != nil || len(here) > 0 {
		t.Errorf("left on this machine: %q, %v", here, err)
	}
}
