package found

import "testing"

func TestDataInARuntimeDirectoryIsVolatile(t *testing.T) {
	for name, c := range map[string]struct {
		data, wal, runtime, preserve string
		want                         bool
	}{
		"the default below WorkingDirectory": {data: "/run/etcd/n1.etcd", runtime: "etcd", want: true},
		"the directory itself":               {data: "/var/run/etcd/", runtime: "other etcd:link", want: true},
		"only the WAL":                       {data: "/var/lib/etcd", wal: "/run/etcd/wal", runtime: "etcd", want: true},
		"kept only over restarts":            {data: "/run/etcd", runtime: "etcd", preserve: "restart", want: true},
		"always kept":                        {data: "/run/etcd", runtime: "etcd", preserve: "yes"},
		"a similar name":                     {data: "/run/etcd-data", runtime: "etcd"},
		"elsewhere":                          {data: "/var/lib/etcd", runtime: "etcd"},
	} {
		unit := SystemdUnit{"RuntimeDirectory": c.runtime, "RuntimeDirectoryPreserve": c.preserve}
		s := &Server{DataDir: c.data, WALDir: c.wal, unit: unit}
		if got := s.findInRuntimeDirectory(); (got.Why != "") != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
