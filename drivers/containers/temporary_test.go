package containers

import (
	"net"
	"testing"
)

func TestTheEtcdOfASetupIsNotTheFinalOne(t *testing.T) {
	const setup, final = "==> ** Starting etcd setup **\n", "==> ** Starting etcd **\n"
	port, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { _ = port.Close() }()
	s := newFakeSite(t, 1)
	m := s.members[0]
	m.last.server.Settings.PeerURLs = []string{"http://" + port.Addr().String()}
	for log, want := range map[string]bool{"": false, setup: true, setup + final: false, setup + final + setup: true} {
		m.container = loggingContainer{s.first, log}
		look, err := m.awaitFinalEtcd(t.Context(), 0)
		must(t, err)
		if got := len(look.notes) == 1 && look.notes[0].Unsettled; got != want {
			t.Errorf("%q: %v", log, look.notes)
		}
	}
}

func TestAStoppedMemberHasTheVersionOfItsLastStart(t *testing.T) {
	m := &member{container: loggingContainer{log: `{"etcd-version":"3.6.1"} {"etcd-version":"3.5.9"}`}}
	if got := (watcher{m}).ReadEtcdVersion(t.Context(), nil); got != "3.5.9" {
		t.Error(got)
	}
}
