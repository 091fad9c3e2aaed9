package containers

import (
	"path"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/supervisor"
)

func TestCertificatesAreLookedForOnThisMachineFirst(t *testing.T) {
	s := &Site{options: Options{Access: lab.Adopt{CA: "access.go", Cert: "/in/the/pod.crt", Key: "/in/the/pod.key"}}}
	must(t, s.readClientFiles())
	if a := s.newAccess(); len(s.clientFiles[a.CA]) == 0 || path.Dir(a.CA) != supervisor.ClientDir || a.Cert != "/in/the/pod.crt" {
		t.Errorf("got %s and %s", a.CA, a.Cert)
	}
	for _, wrong := range []lab.Adopt{{CA: "missing.crt"}, {Cert: "access.go"}, {Cert: "access.go", Key: "access.go"}} {
		s.options.Access = wrong
		if s.readClientFiles() == nil {
			t.Errorf("%q, %q and %q were accepted", wrong.CA, wrong.Cert, wrong.Key)
		}
	}
}
