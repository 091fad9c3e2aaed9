package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

// raised is a lab that stays, for tests that call commands on it.
type raised struct {
	killable
	*backend
	t       *testing.T
	cluster *lab.Cluster
	parts   *engine.Parts

	here, there []string       // the members now and at the end
	builds      [2]string      // directories: of what runs, and of what is to run
	clusterID   string         // of etcd
	saved, now  string         // what it held at the time of prepare, and holds now
	first, step int            // which records are its own
	growth      int            // of the step from one to the next
	starts      map[string]int // of API servers, after their hosts had no power
	without     string         // the host that the operation did without
	over        bool           // there are no more records to survive
}

// prepareLab names a lab that is yet to be brought up, and removes it after the test.
func prepareLab(t *testing.T, on *backend, id string) *raised {
	on.id = id
	b := &raised{backend: on, t: t, parts: engine.NewParts(), starts: map[string]int{}}
	t.Cleanup(func() { b.command("down", id) })
	return b
}

func (b *raised) open() {
	b.t.Helper()
	drv, err := drivers.New(b.driver, drivers.Options{Binary: b.binary, Root: b.home()})
	failOn(b.t, err)
	b.cluster, err = drv.Open(b.t.Context(), b.id)
	failOn(b.t, err)
}

// raise brings up a lab with some data, without five seconds between changes.
func raise(t *testing.T, on *backend, id string, op killable) *raised {
	t.Helper()
	b := prepareLab(t, on, id)
	b.killable = op
	b.must(append([]string{"up", id, "--members", fmt.Sprint(op.members), "--spares", fmt.Sprint(op.spares), "--control-planes", fmt.Sprint(op.servers),
		"--heartbeat", "50ms", "--election", "500ms", "--flags", "strict-reconfig-check=false"}, op.up...)...)
	b.must("do", "seed", "--count", "300", "--size", "1KiB")
	b.open()
	for _, m := range b.cluster.Nodes[:op.members] {
		b.here = append(b.here, m.Name)
	}
	if b.there = op.to; op.to == nil {
		b.there = b.here
	}
	if op.prepare != nil {
		op.prepare(b)
	}
	b.clusterID, b.saved = b.look()
	b.now = b.saved
	return b
}

// command runs etcdrill and returns what it said and its exit code.
func (b *raised) command(args ...string) (said string, code int) {
	b.t.Helper()
	return b.run((*exec.Cmd).Run, args...)
}

// killed is command for one that is killed when it has written n records of an
// operation. Its exit code is -1.
func (b *raised) killed(n int, args ...string) (said string, code int) {
	b.t.Helper()
	return b.run(func(cmd *exec.Cmd) error { return killAfter(cmd, b.home(), n) }, args...)
}

func (b *raised) run(how func(*exec.Cmd) error, args ...string) (said string, code int) {
	b.t.Helper()
	cmd := b.backend.command(args...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err := how(cmd)
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		b.t.Fatal(err)
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

// must is command for what has to succeed.
func (b *raised) must(args ...string) string {
	b.t.Helper()
	return b.backend.must(b.t, args...)
}

// readAdvice returns what `status` advises.
func (b *raised) readAdvice() ([]incident.Advice, error) {
	out, err := b.backend.command("status", b.id, "-o", "json").Output()
	var status struct{ Advice []incident.Advice }
	if err := cmp.Or(err, json.Unmarshal(out, &status)); err != nil {
		return nil, fmt.Errorf("status: %w: %s", err, out)
	}
	return status.Advice, nil
}

// hasPower tells whether the hosts can be switched off.
func (b *raised) hasPower() bool {
	return b.cluster.Capabilities.Lacks([]lab.Capability{lab.CapPower}) == nil
}

// powerOn starts a host that can be switched off, and its API server. It may be called twice.
func (b *raised) powerOn(m *lab.Node) {
	b.t.Helper()
	if !b.hasPower() {
		return
	}
	ctx := inTime(b.t)
	if err := m.Power.PowerOn(ctx); err != nil {
		b.t.Fatal(err)
	}
	testenv.Until(b.t, timeLimit(), m.Name+"'s host to say what runs on it", func(ctx context.Context) error {
		_, err := m.Etcd.State(ctx)
		return err
	})
	if err := kube.ResumeGateway(ctx, m); err != nil {
		b.t.Fatal(err)
	}
	for _, p := range m.Others {
		b.start(p)
	}
}

// start starts a process, unless it runs, and counts that.
func (b *raised) start(p *lab.Process) {
	b.t.Helper()
	st, err := p.State(b.t.Context())
	if err == nil && !st.Running {
		b.starts[p.String()]++
		err = p.Start(b.t.Context())
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *raised) runs(m *lab.Node) bool {
	b.t.Helper()
	st, err := m.Etcd.State(b.t.Context())
	if err != nil {
		b.t.Fatal(err)
	}
	return st.Running
}

// look waits until the members are one whole cluster with equal data, and reads
// its id, and what it holds.
func (b *raised) look() (id, keys string) {
	b.t.Helper()
	ctx := testenv.Within(b.t, time.Minute)
	var nodes []*lab.Node
	for _, name := range b.here {
		m, err := b.cluster.Node(name)
		if err != nil {
			b.t.Fatal(err)
		}
		nodes = append(nodes, m)
	}
	if err := b.parts.Final(ctx, b.cluster, lab.End{Voters: len(nodes)}); err != nil {
		b.t.Fatal(err)
	}
	var l etcd.Membership
	testenv.Until(b.t, time.Minute, "the member list", func(ctx context.Context) (err error) {
		l, err = etcd.Members(ctx, b.cluster, false, nodes...)
		return err
	})
	var hashes []etcd.Hash
	testenv.Until(b.t, time.Minute, "the hashes", func(ctx context.Context) (err error) {
		hashes, err = etcd.Hashes(ctx, b.cluster, nodes...)
		return err
	})
	if !etcd.Equal(hashes) {
		b.t.Fatal(etcd.Describe(hashes))
	}
	cli, err := etcd.Client(b.cluster, nodes...)
	if err != nil {
		b.t.Fatal(err)
	}
	defer cli.Close()
	r, err := cli.Get(ctx, "", clientv3.WithPrefix())
	if err != nil {
		b.t.Fatal(err)
	}
	sum, n := sha256.New(), 0
	for _, kv := range r.Kvs {
		if b.servers > 0 && !strings.HasPrefix(string(kv.Key), "seed") { // API servers write all the time
			continue
		}
		n++
		fmt.Fprintf(sum, "%q %q %d %d %d %d\n", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
	}
	return etcd.HexID(l.Cluster), fmt.Sprintf("%d keys, %s", n, hex.EncodeToString(sum.Sum(nil)))
}

// find lists the files and directories of a name on all hosts and on this machine.
func (b *raised) find(name string) []string {
	var out []string
	for _, m := range b.cluster.Nodes {
		if b.driver == "local" {
			break // its hosts are directories of home
		}
		said, err := m.Host.Run(b.t.Context(), lab.Cmd{Argv: []string{"find", m.Host.Dir(), "-name", name}})
		if err != nil {
			b.t.Fatal(err)
		}
		for file := range strings.Lines(string(said.Stdout)) {
			out = append(out, m.Name+":"+strings.TrimSpace(file))
		}
	}
	_ = filepath.WalkDir(b.home(), func(path string, d os.DirEntry, err error) error {
		if err == nil {
			if ok, _ := filepath.Match(name, d.Name()); ok {
				out = append(out, path)
			}
		}
		return nil
	})
	return out
}
