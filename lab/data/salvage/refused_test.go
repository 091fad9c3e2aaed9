package salvage_test

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Before etcd 3.7, only a member with a waiting client refuses a write that also reads a compacted revision.
// The others apply it, and so may that member after a restart. The WAL doesn't tell which happened.
//
//test:needs labs old-etcds
func TestWriteWithACompactedReadIsDoubted(t *testing.T) {
	t.Parallel()
	for version, bin := range listVersions(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			r := startOne(newCluster(t, bin))
			r.do(putOldKeys())
			must(r.client.Compact(t.Context(), r.revision, clientv3.WithCompactPhysical()))(t)
			_, err := r.client.Txn(t.Context()).Then(clientv3.OpPut("refused", "value"), clientv3.OpGet("old2", clientv3.WithRev(2))).Commit()
			if err == nil {
				t.Fatal("etcd has read a compacted revision")
			}
			r.do([]clientv3.Op{clientv3.OpPut("late", "value")})
			r.finish()

			if a := must(salvageFiles(t, 0, r.data(1)+"/member/wal"))(t); a.Exact != (version == "embedded") {
				t.Errorf("the WAL alone: %+v", a)
			}
			if a := must(salvageFiles(t, 0, r.data(1)))(t); !a.Exact {
				t.Errorf("with the database: %+v", a)
			}
		})
	}
}
