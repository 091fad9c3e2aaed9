package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"runtime"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/supervisor"
	"github.com/etcdrill/etcdrill/lab/supervisor/holdtest"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == host.Word {
		os.Exit(host.Serve(os.Args[2:]))
	}
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeContainer has a start script, and its volume in a temporary directory.
type fakeContainer struct {
	supervisor.Replica
	supervisor.Breakable
	name     string
	log      string
	outage   *holdtest.Outage
	isHeld   bool
	retries  bool
	hasEnded bool
	unknown  error // of State
}

func (c *fakeContainer) call(holds bool) error {
	fate := c.outage.Next()
	if fate != holdtest.Refused {
		c.isHeld = holds
	}
	if fate != holdtest.Answered {
		return errors.New("no answer")
	}
	return nil
}

func (c *fakeContainer) Name() string                     { return c.name }
func (*fakeContainer) CheckHold(context.Context) error    { return nil }
func (*fakeContainer) LeaveStopped(context.Context) error { return nil }
func (c *fakeContainer) Hold(context.Context) error       { return c.call(true) }
func (c *fakeContainer) Stop(context.Context) error       { return c.call(true) }
func (c *fakeContainer) Release(context.Context) error    { return c.call(false) }

func (c *fakeContainer) Log(context.Context, int) ([]byte, error) { return []byte(c.log), nil }

func (c *fakeContainer) State(context.Context) (supervisor.ContainerState, error) {
	state := supervisor.ContainerState{Held: c.isHeld, Running: !c.isHeld && !c.hasEnded, Retries: c.retries}
	return state, cmp.Or(c.unknown, c.call(c.isHeld))
}

func (*fakeContainer) Inspect(context.Context) (supervisor.Inspection, error) {
	return supervisor.Inspection{Problem: "its settings stay as they are"}, nil
}

// fakeSite is in the middle of a change.
type fakeSite struct {
	*Site
	first   *fakeContainer
	service *service // of the first
	screen  string
}

// newFakeSite has a member for each cluster ID. That of 0 has no data.
func newFakeSite(t *testing.T, clusters ...uint64) *fakeSite {
	if runtime.GOOS != "linux" {
		t.Skip("tool containers run Linux")
	}
	s := &fakeSite{Site: &Site{dir: t.TempDir()}}
	must(t, s.lockMembers(t.Context()))
	t.Cleanup(s.locks.Release)
	s.options.Say = func(text string) { s.screen += text }
	must(t, os.MkdirAll(s.changeDir(), 0o700))
	for i, cluster := range clusters {
		m := newMember(s.Site, &fakeContainer{name: fmt.Sprint("etcd-", i)})
		m.Host = startHost(t, m.Name())
		m.last.ReleaseCommand = "release by hand"
		m.last.server.DataDir = m.Dir() + "/data"
		s.members = append(s.members, m)
		if cluster != 0 {
			wal, err := datadir.JoiningWAL(cluster, uint64(i+1))
			must(t, err)
			must(t, lab.WriteFile(t.Context(), m, path.Join("data", datadir.FirstWAL), 0o600, wal))
		}
	}
	m := s.members[0]
	s.first = m.container.(*fakeContainer)
	s.service = &service{watcher: watcher{m}, node: m.known().server.Node(m)}
	s.service.node.Host = onVolume{member: m, dir: m.workDir()}
	return s
}

func startHost(t *testing.T, name string) *host.Host {
	dir := t.TempDir()
	command := exec.Command(os.Args[0], host.Word, dir)
	stdin, err := command.StdinPipe()
	must(t, err)
	stdout, err := command.StdoutPipe()
	must(t, err)
	must(t, command.Start())
	t.Cleanup(func() {
		_ = command.Process.Kill()
		_ = command.Wait()
	})
	return host.New(host.Options{Name: name, Dir: dir, Start: func(context.Context) (*host.Process, error) {
		return &host.Process{Stdin: stdin, Stdout: stdout, Stderr: new(host.Tail)}, nil
	}})
}
