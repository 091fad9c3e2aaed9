package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	embedded "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
)

// takeEtcd gives the copy the etcd that the members run. After an upgrade, that is not the one in the Spec of their lab.
func (c *Copy) takeEtcd(ctx context.Context, e *lab.Env) error {
	running := slices.DeleteFunc(slices.Clone(c.look), func(s lab.Status) bool {
		return s.Version == "" || !slices.Contains(c.voters, s.Name)
	})
	if len(running) == 0 && c.Spec.Etcd == "" {
		c.note("no member reports its version, so the copy runs etcd %s", embedded.Version)
	}
	runsAnother := func(s lab.Status) bool {
		return readVersion(ctx, cmp.Or(c.Spec.EtcdOf[s.Name], c.Spec.Etcd)) != s.Version
	}
	if !slices.ContainsFunc(running, runsAnother) {
		return nil
	}

	first := running[0]
	if slices.ContainsFunc(running, func(s lab.Status) bool { return s.Version != first.Version }) {
		c.note("the members run different versions of etcd. The copy only has %s, that of %s", first.Version, first.Name)
	}
	c.Spec.Etcd = ""
	c.Spec.EtcdOf = nil
	if first.Version == embedded.Version {
		return nil
	}
	var err error
	if c.Spec.Etcd, err = fetchEtcd(ctx, e, first.Name, filepath.Join(c.dir, "programs")); err == nil {
		return nil
	}
	if c.options.NeedsSameEtcd || e.Spec.IsEndpointsOnly() {
		if err = c.takeRelease(ctx, e, first.Version); err == nil {
			return nil
		}
	}
	if c.options.NeedsSameEtcd {
		return fmt.Errorf("the copy must run etcd %s as the members do: %w", first.Version, err)
	}
	c.note("the members of %s run etcd %s, which can't run here (%s)", e.Title(), first.Version, err)
	if !e.Spec.IsDirect() {
		c.note("`etcdrill up --like %s --etcd %s` makes a copy that runs this version", e.ID, release.Core(first.Version))
	}
	return nil
}

// readVersion returns the version of a lab.Spec.Etcd, or "" if it can't be read.
func readVersion(ctx context.Context, etcd string) string {
	if etcd == "" {
		return embedded.Version
	}
	if number := release.Parse(etcd); number != "" {
		return number
	}
	version, _ := release.Read(ctx, etcd) // After an error it is empty.
	return version
}

// fetchEtcd makes a directory with the etcd that a member runs, and with the tools of this
// executable, which work with all releases.
func fetchEtcd(ctx context.Context, e *lab.Env, member, dir string) (string, error) {
	own, err := release.FindEmbedded()
	if err != nil {
		return "", err
	}
	m, err := e.Node(member)
	if err != nil {
		return "", err
	}
	state, err := m.Etcd.State(ctx)
	if err == nil && !state.Running {
		err = lab.ErrNotRunning
	}
	if err != nil {
		return "", err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	file, err := os.OpenFile(filepath.Join(dir, "etcd"), os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		return "", err
	}
	if err := errors.Join(m.Host.Get(ctx, fmt.Sprintf("/proc/%d/exe", state.PID), file), lab.CloseProgram(file)); err != nil {
		return "", err
	}
	for _, tool := range []string{"etcdctl", "etcdutl"} {
		if err := os.Symlink(own, filepath.Join(dir, tool)); err != nil {
			return "", err
		}
	}
	if err := exec.CommandContext(ctx, file.Name(), "--version").Run(); err != nil {
		return "", err
	}
	return dir, nil
}
