package found

import (
	"strings"
	"testing"
)

// A container is only made again if it is known that nothing is lost with it.
func TestDockerRun(t *testing.T) {
	for command, why := range map[string]string{
		"docker run --rm --name etcd -v /srv/etcd:/data:rw quay.test/etcd etcd --data-dir /data":     "",
		"/usr/bin/podman run --volume=/srv/etcd:/data -e ETCD_DATA_DIR=/data --net=host x /bin/etcd": "",
		"docker run -v /srv/etcd:/data x etcd":                                                       "/default.etcd may be in its container alone",
		"docker run -v /srv/etcd:/data x etcd --data-dir /data --wal-dir /wal":                       "/wal may be",
		"docker run -v /srv/etcd:/data x etcd --data-dir /data --cert-file /a.crt":                   "/a.crt may be",
	} {
		began, s := start{}, &Server{Unit: "etcd.service", Manager: FindManager(Unit)}
		argv, err := began.findEtcd(strings.Fields(command))
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		began.argv, s.mounts, s.RunsContainer = argv, began.mounts, began.contained
		new(reader).readSettings(s, began)
		if got := s.WhyNotAdopted(); !strings.HasPrefix(got, why) || why == "" && (got != "" || s.DataDir != "/srv/etcd") {
			t.Errorf("%s: data in %s, %q", command, s.DataDir, got)
		}
	}
	for _, command := range []string{"docker run --name etcd quay.test/etcd", "docker run quay.test/etcd etcdctl get etcd", "docker run -v"} {
		if argv, err := new(start).findEtcd(strings.Fields(command)); err == nil {
			t.Errorf("%s: %q", command, argv)
		}
	}
}
