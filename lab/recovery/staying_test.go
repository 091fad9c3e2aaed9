package recovery

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// A member that etcd 3.6.0 can't do without is not removed.
func TestStayingMember(t *testing.T) {
	was := standing("", "m1", "m2", "m3")
	was.Members[2].Stays = true
	for name, refused := range map[string]bool{"m2": false, "m3": true} {
		_, err := (&members.Replace{Decided: plan.Replace{Was: was, Out: name, In: "m4"}}).Steps(bare(4))
		if refused != (err != nil && strings.Contains(err.Error(), "etcd before 3.6.4 may fail to start")) {
			t.Errorf("replace %s: %v", name, err)
		}
	}
}
