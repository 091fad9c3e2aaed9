package settings_test

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func TestANewMemberIsNamedLikeItsPeers(t *testing.T) {
	for members, want := range map[string]string{
		"a b":                  "spare",
		"etcd-a etcd-b":        "etcd-spare",
		"infra0 infra1 infra7": "infra8", // The last one is lost, and its name stays unused.
		"n08 n09":              "n10",
		"n01 n02":              "n03",
		"n1 other2":            "spare",
		"red green":            "spare",
	} {
		names := strings.Fields(members)
		peers := []settings.Names{{Member: names[0], Host: "a"}, {Member: names[1], Host: "b"}}
		if got := settings.NameLikePeers(peers, names, "spare"); got != want {
			t.Errorf("beside %s: got %s, want %s", members, got, want)
		}
	}
}

func TestANewMemberGetsThePortsAndPathsOfItsPeer(t *testing.T) {
	peer, err := settings.ParseStart(strings.Fields(`etcd --name n1 --data-dir /srv/n1.etcd --force-new-cluster --discovery-srv x
		--listen-client-urls https://0.0.0.0:4001 --advertise-client-urls https://a:4001 --cert-file /ssl/member-a.pem
		--listen-peer-urls http://10.0.0.1:7001 --initial-advertise-peer-urls http://10.0.0.1:7001`), nil, "/", nil)
	if err != nil {
		t.Fatal(err)
	}
	got, err := settings.LikePeer(peer, settings.Names{Member: "n1", Host: "a"}, settings.Names{Member: "n4", Host: "d"}, "10.0.0.4")
	want := map[string]string{"name": "n4", "data-dir": "/srv/n4.etcd", "initial-cluster-state": "existing",
		"listen-client-urls": "https://0.0.0.0:4001", "advertise-client-urls": "https://10.0.0.4:4001",
		"listen-peer-urls": "http://10.0.0.4:7001", "initial-advertise-peer-urls": "http://10.0.0.4:7001",
		"client-transport-security/cert-file": "/ssl/member-d.pem"}
	if wrong := settings.ListChanges(want, got.All); err != nil || len(wrong) > 0 {
		t.Errorf("got %v, %v", wrong, err)
	}
}

func TestAProcessWithOtherSettingsFailsWithoutShowingThem(t *testing.T) {
	running := map[string]string{"initial-cluster-token": "secret", "force-new-cluster": "true"}
	for _, values := range []map[string]string{{"initial-cluster-token": "other"}, {"force-new-cluster": ""}} {
		if err := settings.VerifyRunning(running, values); lab.VerdictOf(err) != lab.Fail || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v: got %v", values, err)
		}
	}
}
