package supervisors

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
)

func TestDataThatEndsWithItsPodOrUnitIsVolatile(t *testing.T) {
	root := found.Mount{Inside: "/", Host: "/run/containerd/task/rootfs"}
	for name, c := range map[string]struct {
		volume          found.Mount
		unit, wal, want string
	}{
		"a hostPath":           {volume: found.Mount{Inside: "/data", Host: "/var/lib/etcd"}},
		"a tmpfs of the host":  {volume: found.Mount{Inside: "/data", Host: "/run/etcd"}},
		"another mountPath":    {volume: found.Mount{Inside: "/data-old", Host: "/var/lib/etcd"}, want: "/data is not on a volume"},
		"only the WAL outside": {volume: found.Mount{Inside: "/data", Host: "/var/lib/etcd"}, wal: "/wal", want: "/wal is not on a volume"},
		"an emptyDir":          {volume: found.Mount{Inside: "/data", Host: "/pods/1/volumes/kubernetes.io~empty-dir/d"}, want: "emptyDir"},
		"a VOLUME of the image": {volume: found.Mount{Inside: "/data", Host: "/io.containerd.grpc.v1.cri/containers/1/volumes/2"},
			want: "not on"},
		"PrivateTmp": {volume: found.Mount{Inside: "/data", Host: "/tmp/systemd-private-1-etcd.service/tmp"}, unit: "etcd.service",
			want: "PrivateTmp"},
	} {
		s := &found.Server{Unit: c.unit, InPod: c.unit == "", Mounts: []found.Mount{root, c.volume}, PID: 7}
		s.Settings.DataDir = "/data"
		s.Settings.All = map[string]string{"wal-dir": c.wal}
		s.Assign(All())
		if got := s.Supervision.Volatile.Why; (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
