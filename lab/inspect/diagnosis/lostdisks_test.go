package diagnosis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/supervisor/supervisors"
)

// Members without data give no quorum. The way on is with the data of the others.
func TestLostDisks(t *testing.T) {
	hosts := newHosts()
	stop(hosts, "", 1, 2)
	for _, h := range hosts[1:] {
		h.Servers[0].Data = survey.Missing
	}
	got := explain(hosts, nil, today)
	if fix := lab.JoinMessage(got[0].Fix, "\n").String(); !strings.Contains(got[0].What, "no quorum") || !strings.Contains(fix,
		"2 of the 3 members have no data") || strings.Contains(fix, "stays on their disks") {
		t.Errorf("%s\n%s", got[0].What, fix)
	}
	stop(hosts, "", 0)
	hosts[0].Servers[0].Data = survey.Missing
	got = explain(hosts, nil, today)
	if fix := lab.JoinMessage(got[0].Fix, "\n").String(); !strings.Contains(fix, "no member has data") || strings.Contains(fix,
		"still have data") {
		t.Errorf("all disks are gone: %s\n%s", got[0].What, fix)
	}
}

// The remedy follows from the cause, and from whether the others have a quorum.
func TestRemedyOfCause(t *testing.T) {
	for name, c := range map[string]struct {
		kind       cause.Kind
		manager    string
		stopped    []int
		help, harm string
	}{
		"damage":                  {cause.WALDamaged, found.Kubeadm, []int{1}, "etcdrill recover", "crictl"},
		"damage without a quorum": {cause.WALDamaged, found.Kubeadm, []int{1, 2}, "only 1 of the 3 members can start", "start 1 more"},
		"damage on k3s":           {cause.DatabaseDamaged, found.K3s, []int{1}, "mv /data/k3s/server/db /data/k3s/server/db.old", "--adopt"},
		"k3s without a quorum":    {cause.DatabaseDamaged, found.K3s, []int{1, 2}, "or they form a second cluster", "--adopt"},
		"k0s without a quorum":    {cause.DatabaseDamaged, "k0s", []int{1, 2}, "needs an empty data directory", "--adopt"},
		"a full disk":             {cause.DiskFull, found.Kubeadm, []int{1, 2}, "df -h /var/lib/etcd", "must be rebuilt"},
	} {
		hosts := newHosts()
		stop(hosts, "", c.stopped...)
		for _, i := range c.stopped {
			hosts[i].Servers[0].Cause = cause.Cause{Kind: c.kind}
		}
		for _, h := range hosts {
			s := h.Servers[0]
			s.Manager = supervisors.FindManager(c.manager)
			if c.manager == found.K3s {
				s.DataDir = "/data/k3s/server/db/etcd"
			}
		}
		if got := fmt.Sprint(explain(hosts, nil, today)); !strings.Contains(got, c.help) || strings.Contains(got, c.harm) {
			t.Errorf("%s: want %q and never %q, got %s", name, c.help, c.harm, got)
		}
	}
}

// kubeadm's certificates expire together, and one command renews them.
func TestCertificatesOfKubeadm(t *testing.T) {
	hosts := newHosts()[:1]
	first := hosts[0].Certificates[0]
	first.Until = today.AddDate(0, 0, -1)
	second := first
	second.File, second.Renew = "/etc/kubernetes/admin.conf", "admin.conf"
	hosts[0].Certificates = []found.Certificate{first, second}
	if got := explain(hosts, nil, today); len(got) != 1 || !strings.HasSuffix(got[0].What, "The same goes for admin.conf") {
		t.Errorf("%+v", got)
	}
}

// FindCopies looks for data directories. Whoever relies on it for a saved file is told next that no data is left.
func TestAdviceForVolatileDataSaysThatTheSavedFileIsNotFound(t *testing.T) {
	hosts := newHosts()
	hosts[0].Servers[0].Volatile = survey.Volatile{Why: "its database file was deleted", Database: "/proc/101/fd/11"}
	if got := fmt.Sprint(explain(hosts, nil, today)); !strings.Contains(got, "but not the file that you have saved") {
		t.Error(got)
	}
}

func TestSalvageAdviceCountsNoMembersIfNoneCanStart(t *testing.T) {
	hosts := newHosts()
	stop(hosts, "", 0, 1, 2)
	for _, h := range hosts {
		h.Servers[0].Cause = cause.Cause{Kind: cause.WALDamaged}
	}
	if got := fmt.Sprint(explain(hosts, nil, today)); !strings.Contains(got, "# no member can start with its data, so") {
		t.Error(got)
	}
}
