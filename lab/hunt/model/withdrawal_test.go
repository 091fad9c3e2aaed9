package model

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

// An etcd that ignores one way of taking access away must answer differently before the next change of users or roles.
func TestUsersTryTheAccessThatTheyHaveJustLost(t *testing.T) {
	requests := Draw(1, 6000, []Kind{KindWithdrawal})
	m := New()
	revealed := map[Verb]bool{}
	for i, r := range requests[:len(requests)-1] {
		if len(m.access.refusals(r)) > 0 {
			continue
		}
		next := requests[i+1]
		wasPermitted := m.isPermitted(next.As, next)
		m.access.perform(r)
		if wasPermitted && !m.isPermitted(next.As, next) {
			revealed[r.Verb] = true
		}
	}
	for _, verb := range []Verb{Forbid, Permit, Unassign, RoleDelete, UserDelete} {
		if !revealed[verb] {
			t.Errorf("no request shows whether %s has taken access away", verb)
		}
	}
}

// Drill files and stored hunts name their requests by the number of a draw.
func TestADrawHasTheRequestsOfRelease89cdfa45(t *testing.T) {
	const want = "7173a3f1940ae132"
	if got := fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, Draw(1, 2000, DefaultKinds())))); got != want {
		t.Errorf("the requests have the checksum %s, want %s: add a kind instead of changing one", got, want)
	}
}
