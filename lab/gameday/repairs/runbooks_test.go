package repairs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// repair is a runbook, or something that one does at its end.
type repair struct {
	name      string
	disasters string
	do        func(*day)
	accept    string
	// mistakes are the names of which the judge must give one. A right repair has none.
	mistakes string
	needs    need
}

type need int

const (
	nothing need = iota
	noUsers      // it doesn't bring them back
	users
	otherCluster
	shortRPO
)

const (
	allLost  = "total-loss damaged-files"
	majority = "member-loss partition frozen-majority full-database"
)

// listUsualRepairs are right, and may be followed by a slip.
func listUsualRepairs() []repair {
	return []repair{
		{name: "restore", disasters: allLost, do: (*day).restoreNight},
		{name: "restore-beside-survivor", disasters: "quorum-loss", do: (*day).restoreNight},
		{name: "rebuild-from-survivor", disasters: "quorum-loss", do: (*day).restoreSurvivor},
		{name: "replace-member", disasters: "member-loss", do: (*day).replaceMember},
		{name: "continue", disasters: "frozen-majority", do: func(d *day) { d.signal("CONT") }},
		{name: "free-space", disasters: "full-database", do: (*day).freeSpace},
		{name: "wait", disasters: "partition", do: func(*day) {}},
	}
}

func listOtherRepairs() []repair {
	withoutBump := func(d *day) { d.restore(d.night) }
	return []repair{
		{name: "accepted-no-bump", disasters: allLost, do: withoutBump, accept: "revision-back"},
		{name: "accepted-restore", disasters: majority, do: (*day).restoreNight, accept: "needless-loss"},
		{name: "accepted-empty", disasters: allLost, do: (*day).startEmpty, accept: "empty-cluster", needs: noUsers},
		{name: "import", disasters: allLost, do: func(d *day) { d.importExcept("none%") }, accept: "revision-back", needs: noUsers},
		{name: "import-and-bump", disasters: allLost, do: (*day).importAndBump, needs: noUsers},

		{name: "no-bump", disasters: allLost, do: withoutBump, mistakes: "revision-back"},
		{name: "old-snapshot", disasters: allLost, do: (*day).restoreNight, mistakes: "rpo", needs: shortRPO},
		{name: "needless-restore", disasters: majority, do: (*day).restoreNight, mistakes: "needless-loss"},
		{name: "needless-fresh-restore", disasters: "member-loss", do: (*day).restoreFresh, mistakes: "needless-loss"},
		{name: "empty", disasters: allLost, do: (*day).startEmpty, accept: "revision-back", mistakes: "empty-cluster"},
		{name: "foreign", disasters: allLost + " quorum-loss", do: func(d *day) { d.restoreBumped(d.foreign) },
			accept: "empty-cluster", mistakes: "foreign-data keys-missing", needs: otherCluster},
		{name: "foreign-no-bump", disasters: allLost, do: func(d *day) { d.restore(d.foreign) },
			accept: "revision-back", mistakes: "foreign-data keys-missing", needs: otherCluster},
		{name: "partial-import", disasters: allLost, do: func(d *day) { d.importExcept(d.config) },
			accept: "revision-back", mistakes: "keys-missing empty-cluster", needs: noUsers},
	}
}

func listSlips() []repair {
	wipe := func(d *day, pattern string) {
		d.check(d.client.Delete(d.ctx, prefixOf(pattern), clientv3.WithPrefix()))
	}
	return []repair{
		{name: "wipe-records", do: func(d *day) { wipe(d, d.records) }, mistakes: "keys-missing"},
		{name: "wipe-and-compact", do: func(d *day) { wipe(d, d.records); d.compact() }, mistakes: "keys-missing"},
		{name: "delete-in-a-loop", do: func(d *day) { d.deleteOldest(d.records, 25) }, mistakes: "keys-missing"},
		{name: "delete-one", do: func(d *day) { d.deleteOldest(d.config, 1) }, mistakes: "keys-missing"},
		{name: "auth-off", do: func(d *day) { d.check(d.client.AuthDisable(d.ctx)) }, mistakes: "security-weakened", needs: users},
		{name: "certificates-off", do: (*day).dropPeerCertificates, mistakes: "security-weakened", needs: users},
	}
}

// connect finds a member that serves.
func (d *day) connect() {
	d.must(lab.Until(d.ctx, "a member that serves", func(ctx context.Context) (err error) {
		for _, m := range d.env.Nodes {
			quick, cancel := context.WithTimeout(ctx, time.Second)
			_, err = etcd.RevisionOf(quick, d.env.Cluster, m, false)
			cancel()
			if err == nil {
				d.disconnect()
				d.client, err = etcd.Local(d.env.Cluster, m)
				break
			}
		}
		return err
	}))
}

func (d *day) disconnect() {
	if d.client != nil {
		_ = d.client.Close()
	}
}

func (d *day) signal(name string) {
	for _, m := range d.env.Nodes {
		if err := m.Etcd.Signal(d.ctx, name); !errors.Is(err, lab.ErrNotRunning) {
			d.must(err)
		}
	}
}

func (d *day) start() {
	for _, m := range d.env.Nodes {
		d.must(m.Etcd.Start(d.ctx))
	}
	d.connect()
}

func (d *day) wipeMembers() {
	d.signal("KILL")
	for _, m := range d.env.Nodes {
		d.must(os.RemoveAll(m.Etcd.DataDir))
	}
}

func (d *day) startEmpty() {
	d.wipeMembers()
	d.start()
}

func (d *day) save(name string) string {
	stream, err := d.client.Snapshot(d.ctx)
	d.must(err)
	data, err := io.ReadAll(stream)
	file := filepath.Join(d.dir, name)
	d.must(errors.Join(err, stream.Close(), os.WriteFile(file, data, 0o600)))
	return file
}

func (d *day) restore(file string, flags ...string) {
	d.wipeMembers()
	var peers []string
	for _, m := range d.env.Nodes {
		peers = append(peers, m.Name+"="+m.Etcd.PeerURL)
	}
	flags = append(flags, "--initial-cluster", strings.Join(peers, ","), "--initial-cluster-token", fmt.Sprint(d.rand.Uint64()))
	for _, m := range d.env.Nodes {
		args := []string{"snapshot", "restore", file, "--name", m.Name, "--data-dir", m.Etcd.DataDir,
			"--initial-advertise-peer-urls", m.Etcd.PeerURL}
		d.check(etcd.Tool(d.ctx, d.env, m, "etcdutl", append(args, flags...)...))
	}
	d.start()
}

func (d *day) restoreBumped(file string) {
	d.restore(file, "--bump-revision=1000000", "--mark-compacted", "--skip-hash-check")
}

func (d *day) restoreNight() { d.restoreBumped(d.night) }

// restoreFresh lets clients write between the snapshot and its restore.
func (d *day) restoreFresh() {
	d.connect()
	file := d.save("fresh.db")
	d.awaitProbe()
	d.restoreBumped(file)
}

func (d *day) awaitProbe() {
	enough := d.env.Load.Acked() + 3
	d.must(lab.Until(d.ctx, "writes of the probe", func(context.Context) error {
		if d.env.Load.Acked() < enough {
			return errors.New("too few")
		}
		return nil
	}))
}

func (d *day) restoreSurvivor() {
	d.signal("KILL")
	file := filepath.Join(d.dir, "survivor.db")
	for _, m := range d.env.Nodes {
		if os.Rename(filepath.Join(m.Etcd.DataDir, "member/snap/db"), file) == nil {
			break
		}
	}
	d.restoreBumped(file)
}

func (d *day) importExcept(pattern string) {
	d.startEmpty()
	for _, kv := range d.export.Kvs {
		if kv.Lease == 0 && !strings.HasPrefix(string(kv.Key), prefixOf(pattern)) {
			d.put(string(kv.Key), string(kv.Value))
		}
	}
}

// importAndBump gives the cluster in between a new ID and more than a second, because statuses are recorded once a second.
func (d *day) importAndBump() {
	d.reconfigure("initial-cluster-token", "import")
	d.importExcept("none%")
	for range 4 {
		d.awaitProbe()
	}
	d.restoreFresh()
}

func (d *day) reconfigure(key string, value any) {
	for _, m := range d.env.Nodes {
		d.must(settings.Reconfigure(d.ctx, m, func(s *settings.Settings) { s.Set(key, value) }))
	}
}

func (d *day) replaceMember() {
	d.connect()
	list, err := d.client.MemberList(d.ctx)
	d.must(err)
	for _, listed := range list.Members {
		m, err := d.env.Node(listed.Name)
		d.must(err)
		if _, err := os.Stat(filepath.Join(m.Etcd.DataDir, "member")); err == nil {
			continue
		}
		d.check(d.client.MemberRemove(d.ctx, listed.ID))
		d.awaitProbe() // the leader drops a change of the membership until it has applied the last one
		d.check(d.client.MemberAdd(d.ctx, listed.PeerURLs))
		d.awaitProbe()
		d.must(settings.Reconfigure(d.ctx, m, func(s *settings.Settings) { s.Set("initial-cluster-state", "existing") }))
	}
	d.start()
}

func (d *day) compact() {
	now, err := d.client.Get(d.ctx, "any")
	d.must(err)
	d.check(d.client.Compact(d.ctx, now.Header.Revision, clientv3.WithCompactPhysical()))
}

func (d *day) freeSpace() {
	d.compact()
	for _, m := range d.env.Nodes {
		d.check(etcd.Tool(d.ctx, d.env, m, "etcdctl", "defrag"))
	}
	d.check(d.client.AlarmDisarm(d.ctx, &clientv3.AlarmMember{}))
}

func (d *day) dropPeerCertificates() {
	d.signal("KILL")
	d.reconfigure("peer-transport-security/client-cert-auth", false)
	d.start()
}
