package recovery_test

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery"
)

func TestOperationsAreRefusedWhereTheLastReleaseRefusedThem(t *testing.T) {
	for _, r := range []lab.Restriction{
		{NoReconfigure: true, CanRejoin: true},
		{NoReconfigure: true},
		{NoReconfigure: true, NoRestore: true},
		{NoReconfigure: true, NoRestore: true, NoRestart: true},
	} {
		for _, k := range recovery.Operations() {
			//lint:ignore SA1019 It has the answers of that release.
			if r.Meets(k.Needs) != r.Allows(k.Name) {
				t.Errorf("%s under %+v: allowed: %t", k.Name, r, r.Meets(k.Needs))
			}
		}
	}
}
