package ssh

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// theirs is a cluster that etcdrill has not made: etcd processes of this
// machine, one for each server of a site, each told another way.
type theirs struct {
	s    *site
	cmds []*exec.Cmd
}

// systemctl stands in for systemd, which the machine of a test need not run. It
// knows one unit for each server, which runs a command. All other processes of the machine are hidden,
// because they are none of the test's.
func (s *site) systemctl(i int, state string, pid int, cmd *exec.Cmd) {
	s.t.Helper()
	var env []string
	for _, e := range cmd.Env {
		if strings.HasPrefix(e, "ETCD_") {
			env = append(env, e)
		}
	}
	unit := fmt.Sprintf("Id=prod.service\nNames=prod.service\nLoadState=loaded\nActiveState=%s\nUnitFileState=enabled\nMainPID=%d\nExecMainStatus=0\nExecMainExitTimestamp=\nExecStart={ path=%s ; argv[]=%s ; ignore_errors=no }\nEnvironment=%s\nWorkingDirectory=%s\n",
		state, pid, cmd.Path, strings.Join(cmd.Args, " "), strings.Join(env, " "), cmd.Dir)
	s.servers[i].fake("systemctl", `case "$*" in
show*prod.service*) cat `+testenv.TempFile(s.t, "unit", unit)+` ;;
show*) echo LoadState=not-found; echo MainPID=0 ;;
esac`)
	grep, err := exec.LookPath("grep")
	must(s.t, err)
	s.servers[i].fake("grep", fmt.Sprintf(`[ "$1" = -slE ] || exec %s "$@"
[ ! -e /proc/%d/comm ] || echo /proc/%[2]d/comm`, grep, pid))
}

func newTheirs(t *testing.T, members int, pki *pki.PKI) *theirs {
	t.Helper()
	testenv.SkipIfQuick(t)
	s := newSite(t, make([]string, members)...)
	c := &theirs{s: s}
	exe, err := os.Executable()
	must(t, err)
	dir := t.TempDir()
	must(t, os.Symlink(exe, filepath.Join(dir, "etcd")))
	pair, err := pki.Issue("server", "127.0.0.1", "localhost")
	must(t, err)
	for name, data := range map[string][]byte{"ca.crt": pki.CA(), "server.crt": pair.Cert, "server.key": pair.Key} {
		must(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	var all []string
	at := slices.Collect(slices.Chunk(testenv.FreeAddresses(t, 3*members), 3))
	for i := range members {
		all = append(all, fmt.Sprintf("infra%d=http://%s", i, at[i][1]))
	}
	for i := range members {
		told := [][2]string{
			{"name", fmt.Sprintf("infra%d", i)}, {"data-dir", filepath.Join(dir, fmt.Sprintf("data%d", i))},
			{"listen-client-urls", "https://" + at[i][0]}, {"advertise-client-urls", "https://" + at[i][0]},
			{"listen-peer-urls", "http://" + at[i][1]}, {"initial-advertise-peer-urls", "http://" + at[i][1]},
			{"initial-cluster", strings.Join(all, ",")}, {"initial-cluster-token", t.Name()},
			{"cert-file", "server.crt"}, {"key-file", "server.key"}, {"trusted-ca-file", "ca.crt"}, {"client-cert-auth", "true"},
		}
		cmd := exec.Command(filepath.Join(dir, "etcd"))
		cmd.Dir, cmd.Env = dir, os.Environ()
		switch i % 3 {
		case 0: // its URL for clients speaks only gRPC
			for _, kv := range append(told, [2]string{"listen-client-http-urls", "http://" + at[i][2]}) {
				cmd.Args = append(cmd.Args, "--"+kv[0]+"="+kv[1])
			}
		case 1:
			for _, kv := range told {
				cmd.Env = append(cmd.Env, "ETCD_"+strings.ToUpper(strings.ReplaceAll(kv[0], "-", "_"))+"="+kv[1])
			}
		case 2:
			text, secure := "", "client-transport-security:\n"
			for _, kv := range told {
				if strings.HasSuffix(kv[0], "-file") || kv[0] == "client-cert-auth" {
					secure += "  " + kv[0] + ": " + kv[1] + "\n"
				} else {
					text += kv[0] + ": " + kv[1] + "\n"
				}
			}
			must(t, os.WriteFile(filepath.Join(dir, "etcd.yaml"), []byte(text+secure), 0o600))
			cmd.Args = append(cmd.Args, "--config-file", "etcd.yaml")
		}
		must(t, cmd.Start())
		t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
		c.cmds = append(c.cmds, cmd)
		s.systemctl(i, "active", cmd.Process.Pid, cmd)
	}
	return c
}

func newPKI(t *testing.T) *pki.PKI {
	t.Helper()
	pki, err := pki.New(time.Hour)
	must(t, err)
	return pki
}

func adopting(change ...func(*lab.Adopt)) lab.Spec {
	a := lab.Adopt{Name: "prod", Unit: "prod"}
	for _, f := range change {
		f(&a)
	}
	var s lab.Spec
	drill.Defaults(&s)
	s.Adopt = &a
	return s
}

// adopt tries until the processes serve.
func adopt(t *testing.T, d *Driver, id string, spec lab.Spec) *lab.Cluster {
	t.Helper()
	var c *lab.Cluster
	must(t, lab.Until(limit(t), "the cluster to be adopted", func(ctx context.Context) (err error) {
		c, err = d.Up(ctx, id, spec)
		return err
	}))
	return c
}

// TestAdoptReadOnly: a cluster is found whole, however its members are configured,
// and nothing is written anywhere but on this machine.
//
//test:needs labs
func TestAdoptReadOnly(t *testing.T) {
	s := newTheirs(t, 3, newPKI(t))
	d := s.s.driver()
	c := adopt(t, d, "look", adopting())
	ctx := limit(t)
	if c.Spec.Members != 3 || c.Spec.TLS != "mutual" || c.Links != nil || c.DeadMan != nil || len(c.Found) != 3 || c.Capabilities[lab.CapAdopt] != "" || !strings.Contains(c.Capabilities[lab.CapSignal], "read-only") {
		t.Errorf("%+v", c)
	}
	for i, line := range c.Found {
		for _, want := range []string{fmt.Sprintf("m%d is member", i+1), fmt.Sprintf("%q", fmt.Sprintf("infra%d", i)), fmt.Sprintf("data%d", i), fmt.Sprintf("process %d", s.cmds[i].Process.Pid)} {
			if !strings.Contains(line, want) {
				t.Errorf("found: %s: want %q in it", line, want)
			}
		}
	}
	other := s.s.driver(func(o *Options) { o.Inventory = "" })
	again, err := other.Open(ctx, "look")
	must(t, err)
	for _, c := range []*lab.Cluster{c, again} {
		var o etcd.Observer
		defer o.Close()
		must(t, o.Final(ctx, c, lab.End{}))
		for i, m := range c.Nodes {
			st, err := m.Etcd.State(ctx)
			if err != nil || !st.Running || st.Paused || st.PID != s.cmds[i].Process.Pid || st.Started == "" {
				t.Errorf("%s: %+v, %v", m.Name, st, err)
			}
			for _, err := range []error{m.Etcd.Stop(ctx), m.Etcd.Start(ctx), m.Etcd.Signal(ctx, "KILL")} {
				if err == nil || !strings.Contains(err.Error(), "--confirm") {
					t.Errorf("%s: %v", m.Name, err)
				}
			}
			if got, want := m.MemberName(), fmt.Sprintf("infra%d", i); got != want || m.Etcd.Started["data-dir"] == "" {
				t.Errorf("%s: its member is called %s, want %s, and was started with %v", m.Name, got, want, m.Etcd.Started)
			}
			if code, _, err := etcd.Health(ctx, m, "/metrics"); err != nil || code != 200 {
				t.Errorf("%s: metrics: %d, %v", m.Name, code, err)
			}
		}
	}
	if info, err := os.Stat(filepath.Join(c.Dir, "pki", "client.key")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key: %v, %v", info, err)
	}
	must(t, d.Keep(ctx, "look"))
	left, err := d.ListLabs(ctx)
	if err != nil || len(left) != 1 || !left[0].Keep || len(left[0].What) != 1 {
		t.Errorf("left: %+v, %v", left, err)
	}
	if entries, err := os.ReadDir(s.s.prefix); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("on the hosts: %v, %v", entries, err)
	}
	must(t, other.Down(ctx, "look"))
	must(t, other.Down(ctx, "look"))
	if got := s.s.labs(); got != "[] []" {
		t.Errorf("left: %s", got)
	}
	for _, cmd := range s.cmds {
		if err := cmd.Process.Signal(syscall.Signal(0)); err != nil {
			t.Errorf("process %d: %v", cmd.Process.Pid, err)
		}
	}
}

// TestAdoptRefusals: what is no whole cluster is not adopted, what is not
// marked is not broken, and nothing is left of the attempt.
//
//test:needs labs
func TestAdoptRefusals(t *testing.T) {
	pki := newPKI(t)
	s := newTheirs(t, 2, pki)
	d := s.s.driver()
	adopt(t, d, "look", adopting())
	must(t, d.Down(limit(t), "look"))
	refuse := func(name string, spec lab.Spec, says string, more ...string) {
		t.Helper()
		s.s.refuse(name, d, "x", spec, says, more...)
	}
	refuse("no such host", adopting(func(a *lab.Adopt) { a.Hosts = []string{"vm1", "vm9"} }), `no host "vm9"`)
	refuse("a host twice", adopting(func(a *lab.Adopt) { a.Hosts = []string{"vm1", "vm1"} }), "vm1 is given twice")
	refuse("a member without host", adopting(func(a *lab.Adopt) { a.Hosts = []string{"vm1"} }), "prod cannot be adopted", "infra1", "not on any of these hosts")
	refuse("no such unit", adopting(func(a *lab.Adopt) { a.Unit = "other" }), "m1: there is no unit other.service", "`unit`")
	refuse("another file", adopting(func(a *lab.Adopt) { a.CA = "/not/there" }), "ca", "/not/there")
	refuse("another certificate", adopting(func(a *lab.Adopt) { a.Cert, a.Key = "/no/cert", "/dev/null" }), "/no/cert")
	refuse("another key", adopting(func(a *lab.Adopt) { a.Cert, a.Key = "/dev/null", "/no/key" }), "/no/key")
	refuse("another name", adopting(func(a *lab.Adopt) { a.Confirmed = "other" }), `is called "prod"`)
	refuse("more than adopted", func() lab.Spec { sp := adopting(); sp.Quota = 1 << 30; return sp }(), "used as it is")
	refuse("only spare hosts", func() lab.Spec { sp := adopting(); sp.Spares = 2; return sp }(), "2 hosts are too few")
	refuse("a spare host with a member", func() lab.Spec { sp := adopting(); sp.Spares = 1; return sp }(), "infra1", "answers, but it is not on any of these hosts")
	if _, err := os.Stat(MarkFile); errors.Is(err, fs.ErrNotExist) {
		refuse("not marked", adopting(func(a *lab.Adopt) { a.Confirmed = "prod" }), "m1 (vm1): not marked", "m2 (vm2): not marked")
		if _, err := d.Up(limit(t), "x", adopting(func(a *lab.Adopt) { a.Confirmed = "prod" })); !errors.Is(err, ErrUnmarked) {
			t.Errorf("not marked: %v", err)
		}
	}

	s.s.systemctl(1, "active", s.cmds[0].Process.Pid, s.cmds[0])
	refuse("one machine twice", adopting(), "m1 and m2 are both member")

	// A member of another cluster in the place of the second.
	other := newTheirs(t, 1, pki)
	adopt(t, other.s.driver(), "alone", adopting())
	must(t, other.s.driver().Down(limit(t), "alone"))
	s.s.systemctl(1, "active", other.cmds[0].Process.Pid, other.cmds[0])
	refuse("two clusters", adopting(), "prod cannot be adopted: the hosts disagree: m1 belongs to cluster", "m2 to cluster")
}

// TestAdoptWithoutQuorum: members that do not run are adopted with what their hosts have of them, also after
// they have lost their data.
//
//test:needs labs
func TestAdoptWithoutQuorum(t *testing.T) {
	s := newTheirs(t, 3, newPKI(t))
	d := s.s.driver()
	before := adopt(t, d, "look", adopting())
	cli, err := etcd.Client(before, before.Nodes[0]) // The other two could acknowledge a write before the survivor has it.
	must(t, err)
	defer cli.Close()
	_, err = cli.Put(limit(t), "color", "blue")
	must(t, err)
	must(t, d.Down(limit(t), "look"))
	for i, cmd := range s.cmds[1:] {
		must(t, cmd.Process.Kill())
		cmd.Wait()
		s.s.systemctl(i+1, "failed", 0, cmd)
	}
	must(t, os.RemoveAll(before.Nodes[2].Etcd.DataDir))
	for _, running := range []bool{true, false} {
		c, err := d.Up(limit(t), "look", adopting())
		must(t, err)
		if len(c.Nodes) != 3 {
			t.Fatalf("%d nodes: %q", len(c.Nodes), c.Found)
		}
		for i, m := range c.Nodes {
			was := before.Nodes[i].Etcd
			if m.Etcd.PeerURL != was.PeerURL || m.Etcd.ClientURL != was.ClientURL || m.Etcd.DataDir != was.DataDir || m.Etcd.Started["initial-cluster"] != was.Started["initial-cluster"] {
				t.Errorf("%s: got %+v, want %+v", m.Name, m.Etcd, was)
			}
			st, err := m.Etcd.State(limit(t))
			if up := running && i == 0; err != nil || st.Running != up || strings.Contains(c.Found[i], "is not running") == up {
				t.Errorf("%s: %+v, %v: %s", m.Name, st, err, c.Found[i])
			}
		}
		var o etcd.Observer
		// A leader steps down only after an election timeout.
		must(t, lab.Until(limit(t), "m1 to notice that it is alone", func(ctx context.Context) error {
			if look := o.Look(ctx, c); look[0].Up != running || look[0].Leader != "" || look[1].Up || look[2].Absent {
				return fmt.Errorf("%+v", look)
			}
			return nil
		}))
		save := backup.SaveSnapshot{Member: "m1", Survivor: true, NoBoot: true}
		if _, b, err := save.Do(limit(t), &lab.Env{Cluster: c, Observe: o.Look}); err != nil || b.Data.Keys != 1 || b.Cluster == "" || b.Data.SourceID == "" {
			t.Errorf("its snapshot: %+v, %v", b, err)
		}
		o.Close()
		must(t, d.Down(limit(t), "look"))
		s.cmds[0].Process.Kill()
		s.cmds[0].Wait()
		s.s.systemctl(0, "inactive", 0, s.cmds[0])
	}
	must(t, os.RemoveAll(before.Nodes[0].Etcd.DataDir))
	must(t, os.RemoveAll(before.Nodes[1].Etcd.DataDir))
	// Without any data, the settings still say who the members are. A restore needs no more.
	empty, err := d.Up(limit(t), "look", adopting())
	must(t, err)
	for i, n := range empty.Nodes {
		if got, want := n.Etcd.DataDir, before.Nodes[i].Etcd.DataDir; got != want {
			t.Errorf("without any data, %s has the directory %q, want %q", n.Name, got, want)
		}
	}
}
