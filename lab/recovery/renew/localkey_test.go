package renew_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/renew"
)

func TestAKeyOnThisMachineRenewsAndStaysOutOfTheJournal(t *testing.T) {
	ca, err := pki.New(24 * time.Hour)
	testenv.Must(t, err)
	authority, err := ca.Pair()
	testenv.Must(t, err)
	old, err := ca.Sign(pki.Request{Name: "m1", Server: true, Until: time.Now().Add(-time.Hour)}) // It has no lifetime to keep.
	testenv.Must(t, err)
	file := renew.File{Node: "m1", Path: testenv.TempFile(t, "m.crt", old.Cert)}
	op := &renew.Certificates{Files: []renew.File{file}, CAs: []renew.File{{Node: "m1", Path: testenv.TempFile(t, "ca.crt", authority.Cert)}}}
	given := &lab.Adopt{Direct: &lab.Direct{}}
	e := &lab.Env{Cluster: &lab.Cluster{Spec: lab.Spec{Adopt: given}, Nodes: []*lab.Node{{Name: "m1", Host: testenv.Host{}}}}}

	given.CAKeys = []string{testenv.TempFile(t, "other", old.Key)}
	err = op.Decide(t.Context(), e, nil)
	if refusal, ok := errors.AsType[*survey.LackError](err); !ok || !refusal.Lacks.Has(survey.LackOfCAKey) {
		t.Fatalf("with a key that isn't the CA's: %v", err)
	}

	given.CAKeys = []string{testenv.TempFile(t, "right", authority.Key)}
	testenv.Must(t, op.Decide(t.Context(), e, nil))
	journal, err := json.Marshal(op)
	testenv.Must(t, err)
	if bytes.Contains(journal, []byte("PRIVATE KEY")) {
		t.Error("the journal has the key")
	}

	given.CAKeys = nil // A resume needs no flag.
	resumed := &renew.Certificates{}
	testenv.Must(t, json.Unmarshal(journal, resumed))
	steps, err := resumed.Steps(e)
	testenv.Must(t, err)
	testenv.Must(t, steps[0].Do(t.Context(), e))
	testenv.Must(t, steps[0].Verify(t.Context(), e))
}
