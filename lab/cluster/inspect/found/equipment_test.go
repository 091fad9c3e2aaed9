package found

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
)

func TestAContainerIsJudgedByItsImageAndItsMounts(t *testing.T) {
	const serverKey, peerKey = "client-transport-security/cert-file", "peer-transport-security/cert-file"
	s := &Server{Manifest: "etcd.yaml", Mounts: []Mount{{Host: "/srv/pki", Inside: "/pki"}}}
	s.Settings.All = map[string]string{serverKey: "/pki/server.crt", peerKey: "/image/peer.crt"}
	setup := s.DescribeSetup()
	if setup.Settings[serverKey] != "/srv/pki/server.crt" || setup.Settings[peerKey] != "" || setup.Hidden == "" {
		t.Errorf("the host has only the mounted file: %+v", setup)
	}

	for image, want := range map[string]string{"registry.k8s.io/etcd:3.5.21-0": "3.5.21", "bitnami/etcd:latest": ""} {
		s.command.Image = image
		got := s.ReadBinary(t.Context(), &ruletest.Host{})
		if got.Version != want || (got.Unknown == "") == (want == "") {
			t.Errorf("%s: %+v, want the version %q", image, got, want)
		}
	}
}
