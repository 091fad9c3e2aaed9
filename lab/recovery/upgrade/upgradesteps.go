package upgrade

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// coming is the name for new binaries that are not installed yet. The old ones are
// kept under the name before.
const coming = "coming"

func (c builder) binariesAside(m *lab.Node, why string) string {
	return path.Join(m.Etcd.Bin, why+"-"+c.Was.Token)
}

func (c builder) removeBinaries(ctx context.Context, e *lab.Env, hosts []*lab.Node) error {
	return control.RemovePaths(ctx, e, hosts, func(m *lab.Node) string { return c.binariesAside(m, coming) },
		func(m *lab.Node) string { return c.binariesAside(m, control.Before) }, func(m *lab.Node) string { return c.Was.ConfigAside(m, control.Before) })
}

// uploadBinaries copies the new binaries to all hosts, beside the old ones, and runs them
// once.
func (c builder) uploadBinaries(d UpgradePlan, hosts []*lab.Node) {
	now := c.Members
	c.AddStep(operation.Step{
		Name:   "copy etcd " + d.To + " to " + control.JoinNames(hosts),
		Limit:  control.LargeDataLimit,
		Before: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, now) },
		Do: func(ctx context.Context, e *lab.Env) error {
			tools, err := d.findPlannedTools(ctx, e)
			if err != nil {
				return err
			}
			for _, t := range tools {
				sum, size, err := lab.HashFile(t.File)
				if err != nil {
					return err
				}
				if sum != t.SHA256 {
					return &lab.Failure{What: "sha256 of " + t.File, Want: t.SHA256 + ", as in the plan", Got: sum}
				}
				err = lab.Each(hosts, func(_ int, m *lab.Node) error {
					to := path.Join(c.binariesAside(m, coming), t.Name)
					if first := tools[0]; t.Name != first.Name && t.SHA256 == first.SHA256 {
						_, err := e.Run(ctx, m.Host, lab.Cmd{Argv: []string{"ln", "-f", "--", path.Join(c.binariesAside(m, coming), first.Name), to}})
						return err
					}
					e.Note(m.Name, "copy %s %s (%d bytes)", t.Name, d.To, size)
					return lab.UploadFile(ctx, m.Host, to, 0o755, t.File)
				})
				if err != nil {
					return err
				}
			}
			return nil
		},
		Verify: operation.ForEach(hosts, func(ctx context.Context, e *lab.Env, m *lab.Node) error {
			got, err := etcd.Release(ctx, e, m, c.binariesAside(m, coming))
			if err == nil && got != d.To {
				err = &lab.Failure{What: "version of the new etcd on " + m.Name, Want: d.To, Got: got}
			}
			return err
		}),
		Undo: func(ctx context.Context, e *lab.Env) error { return c.removeBinaries(ctx, e, hosts) },
	})
}

// swapScript replaces the binaries in one directory by those of a second one, and
// keeps them in a third. It only renames, so that it can be repeated or reversed at
// any point.
//
//go:embed swap.sh
var swapScript string

// changeKeys gives the settings of a member the keys of its new etcd, and keeps the old file.
func (c builder) changeKeys(ctx context.Context, e *lab.Env, m *lab.Node) error {
	s, err := settings.Read(ctx, m)
	if err != nil {
		return err
	}
	now, _, err := s.ForHost(ctx, m)
	if err != nil || maps.Equal(now.Flat(), s.Flat()) {
		return err
	}
	if err := control.KeepConfig(ctx, e, m, c.Was.ConfigAside(m, control.Before)); err != nil {
		return err
	}
	return settings.Write(ctx, m, now)
}

// swapBinaries replaces the binaries of a stopped member, and the keys of its settings.
func (c builder) swapBinaries(name, to string, renamed []string) {
	m := c.FindNode(name)
	do := func(in, out string) func(ctx context.Context, e *lab.Env) error {
		return func(ctx context.Context, e *lab.Env) error {
			_, err := e.Run(ctx, m.Host, hostfs.Script(swapScript, m.Etcd.Bin, c.binariesAside(m, in), c.binariesAside(m, out)))
			return err
		}
	}
	c.AddStep(operation.Step{
		Name:    "replace the binaries of " + name,
		Details: renamed,
		Before: func(ctx context.Context, _ *lab.Env) error {
			st, err := m.Etcd.State(ctx)
			if err == nil && st.Running {
				err = &lab.Failure{What: "etcd on " + name, Want: "stopped", Got: fmt.Sprintf("running, pid %d", st.PID)}
			}
			return err
		},
		Do: operation.Chain(do(coming, control.Before), func(ctx context.Context, e *lab.Env) error { return c.changeKeys(ctx, e, m) }),
		Verify: func(ctx context.Context, e *lab.Env) error {
			got, err := etcd.Release(ctx, e, m, m.Etcd.Bin)
			if err == nil && got != to {
				err = &lab.Failure{What: "etcd version on " + name, Want: to, Got: got}
			}
			return err
		},
		Undo: operation.Chain(do(control.Before, coming), func(ctx context.Context, e *lab.Env) error {
			_, err := e.Run(ctx, m.Host, control.MoveIfThere(c.Was.ConfigAside(m, control.Before), m.Etcd.Config))
			return err
		}),
	})
}

// verifyRelease verifies the release that a member reports.
func verifyRelease(ctx context.Context, e *lab.Env, m *lab.Node, want string) error {
	v, err := etcd.VersionsOf(ctx, e.Cluster, m)
	if err == nil && v.Server != want {
		err = &lab.Failure{What: "release of " + m.Name, Want: want, Got: v.Server}
	}
	return err
}

// versionLimit is the limit for members to agree on a version. They check it every few
// seconds and convert their data.
const versionLimit = 3 * time.Minute

// waitForVersion waits until the cluster and the data of all members have a minor
// release.
func waitForVersion(ctx context.Context, e *lab.Env, members []*lab.Node, want string) error {
	var seen error
	err := lab.Until(ctx, "version "+want+" on all members", func(ctx context.Context) error {
		for _, m := range members {
			v, err := etcd.VersionsOf(ctx, e.Cluster, m)
			if err != nil {
				return err
			}
			if versions.Minor(v.Cluster) != want || v.Storage != "" && versions.Minor(v.Storage) != want {
				seen = &lab.Failure{What: "versions on " + m.Name, Want: "cluster and storage " + want, Got: fmt.Sprintf("cluster %s, storage %s", v.Cluster, v.Storage)}
				return seen
			}
		}
		seen = nil
		return nil
	})
	if err != nil && seen != nil {
		return seen
	}
	return err
}

// waitForDowngradeEnd waits until etcd ends the downgrade, some seconds after the last
// member. An upgrade that began earlier would never end, because the cluster would
// keep the old version.
func waitForDowngradeEnd(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	return lab.Until(ctx, "the end of the downgrade", func(ctx context.Context) error {
		for _, m := range members {
			enabled, err := etcd.Downgrading(ctx, e.Cluster, m)
			if err != nil {
				return err
			}
			if enabled {
				return &lab.Failure{What: "downgrade on " + m.Name, Want: "ended", Got: "still enabled"}
			}
		}
		return nil
	})
}

// enableDowngrade makes etcd convert its data to the format of the last minor release,
// which the older binaries can read.
func (c builder) enableDowngrade(from, minor string) {
	now := c.Members
	ctl := func(ctx context.Context, e *lab.Env, settled string, args ...string) error {
		up, _, err := survey.ReadMembership(ctx, e)
		if err != nil {
			return err
		}
		_, err = etcd.Tool(ctx, e, up[0], "etcdctl", append([]string{"downgrade"}, args...)...)
		var exit *lab.ExitError
		if errors.As(err, &exit) && settled != "" && strings.Contains(exit.Text(), settled) {
			return nil // it was done before
		}
		return err
	}
	are := func(ctx context.Context, e *lab.Env, minor string) error {
		members, err := control.FindNodes(e.Cluster, c.Was.Members.Names())
		if err != nil {
			return err
		}
		return waitForVersion(ctx, e, members, minor)
	}
	c.AddStep(operation.Step{
		Name:   "convert the data to the format of " + minor,
		Limit:  versionLimit,
		Before: func(ctx context.Context, e *lab.Env) error { return c.Was.CheckMembers(ctx, e, now) },
		Do: func(ctx context.Context, e *lab.Env) error {
			if err := ctl(ctx, e, underWay, "validate", minor); err != nil {
				return err
			}
			return ctl(ctx, e, underWay, "enable", minor)
		},
		Verify: func(ctx context.Context, e *lab.Env) error { return are(ctx, e, minor) },
		Undo: func(ctx context.Context, e *lab.Env) error {
			if err := ctl(ctx, e, "no inflight downgrade", "cancel"); err != nil {
				return err
			}
			return are(ctx, e, from)
		},
	})
}

// underWay is part of etcd's answer if a downgrade was enabled before.
const underWay = "downgrade job in progress"

// builder adds the steps that replace programs and certificates.
type builder struct{ *members.StepBuilder }
