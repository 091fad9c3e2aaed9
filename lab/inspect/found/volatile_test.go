package found

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

func TestDataThatEndsWithItsPodOrUnitIsVolatile(t *testing.T) {
	root := mount{inside: "/", host: "/run/containerd/task/rootfs"}
	for name, c := range map[string]struct {
		volume    mount
		wal, want string
	}{
		"a hostPath":            {volume: mount{inside: "/data", host: "/var/lib/etcd"}},
		"a tmpfs of the host":   {volume: mount{inside: "/data", host: "/var/lib/etcd", tmpfs: true}},
		"another mountPath":     {volume: mount{inside: "/data-old", host: "/var/lib/etcd"}, want: "/data is not on a volume"},
		"only the WAL outside":  {volume: mount{inside: "/data", host: "/var/lib/etcd"}, wal: "/wal", want: "/wal is not on a volume"},
		"an emptyDir":           {volume: mount{inside: "/data", host: "/pods/1/volumes/kubernetes.io~empty-dir/d"}, want: "emptyDir"},
		"a VOLUME of the image": {volume: mount{inside: "/data", host: "/io.containerd.grpc.v1.cri/containers/1/volumes/2"}, want: "not on"},
		"PrivateTmp":            {volume: mount{inside: "/data", host: "/tmp/systemd-private-1-etcd.service/tmp"}, want: "PrivateTmp"},
	} {
		s := &Server{InPod: true, mounts: []mount{root, c.volume}, Record: survey.Record{PID: 7}}
		s.Settings.DataDir = "/data"
		s.Settings.All = map[string]string{"wal-dir": c.wal}
		if got := s.findVolatileMount().Why; (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
