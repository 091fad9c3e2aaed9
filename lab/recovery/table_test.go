package recovery_test

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery"
)

// An operation that needs less than it does would start on members that can't finish it.
func TestOnlyTheseOperationsRunOnRestrictedMembers(t *testing.T) {
	needs := map[string]lab.Need{
		"free-space": lab.NeedRequests, "defrag-all": lab.NeedRequests, "update-peer-urls": lab.NeedRequests,
		"readdress": lab.NeedRestart, "unsuspend": lab.NeedRestart, "start-majority": lab.NeedRestart,
		"restore": lab.NeedRestore, "backup-restore": lab.NeedRestore, "recover-quorum": lab.NeedRestore,
		"replace": lab.NeedRejoin, "grow": lab.NeedRejoin, "repair": lab.NeedRejoin,
	}
	for _, k := range recovery.Operations() {
		if k.Needs != needs[k.Name] {
			t.Errorf("%s has the need %d, want %d", k.Name, k.Needs, needs[k.Name])
		}
	}
}
