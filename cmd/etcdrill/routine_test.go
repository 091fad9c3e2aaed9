package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

func TestRoutineUsage(t *testing.T) {
	isolateEtcdctl(t)
	at := " --endpoints " + newRelay(t).addr()
	for line, says := range map[string]string{
		"member free-space --yes --no-backup" + at: "can't be combined with --no-backup",
		"upgrade" + at:                   "changes only labs",
		"rotate --dry-run" + at:          "--rehearse",
		"rotate --statefulset shop/etcd": "changes only labs",
	} {
		runExpecting(t, exit.Usage, line, says)
	}
	runExpecting(t, exit.Trouble, "member defrag-all m1 --yes"+at, "can't query")
	for _, name := range []string{"upgrade", "rotate"} {
		if c, _, err := newCommands(io.Discard).Find([]string{name}); err != nil || !strings.Contains(c.Long, "changes only labs") {
			t.Errorf("the help of %s is %q, %v", name, c.Long, err)
		}
	}
}

// fill writes until the quota is reached. With one key, nearly all of that is history.
func (c *hiddenCluster) fill(t *testing.T, keys int) {
	for i := range 100 {
		if _, err := c.client.Put(t.Context(), fmt.Sprint("large/", i%keys), strings.Repeat("x", 100<<10)); err != nil {
			return
		}
		for _, addr := range c.addrs {
			_, err := c.client.Defragment(t.Context(), addr) // It keeps the file as small as its content.
			failOn(t, err)
		}
	}
	t.Fatal("the quota was not reached")
}

func (c *hiddenCluster) expectSmall(t *testing.T, want bool) {
	t.Helper()
	for _, addr := range c.addrs {
		s, err := c.client.Status(t.Context(), addr)
		failOn(t, err)
		if (s.DbSize < 1<<20) != want {
			t.Fatalf("%s has %d bytes", addr, s.DbSize)
		}
	}
}

// The members advertise URLs that lead nowhere.
//
//test:needs labs
func TestCronThroughABalancer(t *testing.T) {
	testenv.SkipIfQuick(t)
	home, c := isolateEtcdctl(t), startHidden(t)
	for name, value := range map[string]string{"CACERT": c.cert, "CERT": c.cert, "KEY": c.key, "USER": "root:" + endpointPassword} {
		t.Setenv("ETCDCTL_"+name, value)
	}
	at := " --endpoints " + newRelay(t, append([]string{"tcp"}, c.addrs...)...).addr()
	listSnapshots := func() []string {
		files, err := filepath.Glob(home + "/clusters/*/backups/*before-free-space*.json")
		failOn(t, err)
		return files
	}
	runExpecting(t, exit.Pass, "member free-space --yes"+at, "nothing to do")
	runExpecting(t, exit.Pass, "member defrag-all --yes"+at, "nothing to do")

	c.fill(t, 1)
	runExpecting(t, exit.Usage, "member free-space"+at, "--confirm")
	runExpecting(t, exit.Trouble, "member free-space --yes --endpoints "+c.addrs[0], "no endpoint leads to it")
	clusters, err := filepath.Glob(home + "/clusters/endpoints-*")
	failOn(t, err)
	store := filepath.Join(clusters[0], "backups")
	failOn(t, os.WriteFile(store, nil, 0o600))
	runExpecting(t, exit.Trouble, "member free-space --yes"+at, "nothing was changed")
	failOn(t, os.Remove(store))
	_, err = c.client.Get(t.Context(), "a", clientv3.WithRev(2))
	failOn(t, err)
	c.expectSmall(t, false)

	runExpecting(t, exit.Pass, "member free-space --yes"+at, "verified")
	c.expectSmall(t, true)

	c.fill(t, 100)
	runExpecting(t, exit.Fail, "member free-space --yes"+at, "too little room", "large/")
	if got := listSnapshots(); len(got) != 2 {
		t.Errorf("got the snapshots %q, want two", got)
	}
	deleted, err := c.client.Delete(t.Context(), "large/", clientv3.WithPrefix())
	failOn(t, err)
	_, err = c.client.Compact(t.Context(), deleted.Header.Revision, clientv3.WithCompactPhysical())
	failOn(t, err)
	runExpecting(t, exit.Pass, "member defrag-all --yes --gain 0"+at, "move leadership")
	c.expectSmall(t, true)
}
