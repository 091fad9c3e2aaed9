// Package nextstart refuses to stop or start a member whose stop or next start would do harm. Above all it is for members that
// etcdrill did not set up: people edit their settings, and a running process doesn't show that.
// settings.EffectOf has the table of the settings that matter.
package nextstart

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// readLimit is how long a host may take to show its settings.
const readLimit = time.Minute

// Check returns a *lab.Failure that names the setting, or another error if a host can't be read.
func Check(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	return lab.Each(members, func(_ int, m *lab.Node) error {
		s, err := readServer(ctx, e, m)
		if err != nil {
			return err
		}
		if err := CheckStop(ctx, e, m, s); err != nil {
			return err
		}
		if hazards := findHazards(ctx, e, m, s); len(hazards) > 0 {
			return refuse(m, hazards[0])
		}
		return nil
	})
}

// CheckAgain is Check in the middle of an operation or a fault. Data may have been moved on purpose by then, and a host
// that can't be read is left to the step that needs it.
func CheckAgain(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	return CheckRest(ctx, e, nil, members)
}

// CheckRest is CheckAgain for the members that are still to be started, and refuses a stop that would destroy data of those that
// are still to be stopped. It reads each host once.
func CheckRest(ctx context.Context, e *lab.Env, stopped, started []*lab.Node) error {
	others := slices.DeleteFunc(slices.Clone(started), func(m *lab.Node) bool { return slices.Contains(stopped, m) })
	return lab.Each(slices.Concat(stopped, others), func(_ int, m *lab.Node) error {
		s, err := readServer(ctx, e, m)
		if err == nil && slices.Contains(stopped, m) {
			err = CheckStop(ctx, e, m, s)
		}
		if lab.VerdictOf(err) == lab.Fail {
			return err
		}
		if !slices.Contains(started, m) {
			return nil
		}
		for _, h := range findHazards(ctx, e, m, s) {
			if h.Effect == settings.DropsMembers {
				return refuse(m, h)
			}
		}
		return nil
	})
}

// CheckPowerCut is Check for members whose hosts are about to lose power.
func CheckPowerCut(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	if e.Spec.Target().CanDestroy {
		return nil
	}
	for _, m := range members {
		if m.Etcd.Started[settings.NoFsync] == "true" {
			return lab.Failf("%s runs with %s, so a power cut could destroy its data", m.Name, settings.NoFsync)
		}
	}
	if err := lab.Each(members, func(_ int, m *lab.Node) error { return refuseMemory(ctx, e, m) }); err != nil {
		return err
	}
	return Check(ctx, e, members)
}

// refuseMemory refuses data in the memory of its host, which outlives a stop of etcd and not a power cut.
func refuseMemory(ctx context.Context, e *lab.Env, m *lab.Node) error {
	if m.Etcd.DataDir == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(readLimit))
	defer cancel()

	const script = `for file; do
	exists "$file" || continue
	case $(must stat -f -c %T -- "$file") in tmpfs | ramfs) printf %s "$file" && break ;; esac
done`
	wal := cmp.Or(m.Etcd.WALDir, datadir.UsualWAL(m.Etcd.DataDir))
	out, err := m.Host.Run(ctx, hostfs.Read(script, datadir.DatabasePath(m.Etcd.DataDir), wal))
	if err != nil {
		return fmt.Errorf("what a power cut leaves of the data of %s is unknown: %w", m.Name, err)
	}
	if len(out.Stdout) > 0 {
		return lab.Failf("a power cut would destroy the data of %s, because %s is in memory (tmpfs)", m.Name, out.Stdout)
	}
	return nil
}

// CheckMounted refuses to give data to a member whose disk is not mounted. The next boot would hide that data.
func CheckMounted(ctx context.Context, e *lab.Env, m *lab.Node) error {
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(readLimit))
	defer cancel()
	wal := cmp.Or(m.Etcd.WALDir, datadir.UsualWAL(m.Etcd.DataDir))
	if !e.Spec.Target().HasOutsiders {
		return nil
	}
	if _, isRead := m.Etcd.Service.(previewed); !isRead && !found.MayBeUnmounted(ctx, m.Host, m.Etcd.DataDir, wal) {
		return nil
	}

	s, err := readServer(ctx, e, m)
	if s != nil && s.Unmounted != "" {
		return RefuseUnmounted(m.Name, s)
	}
	return err
}

// RefuseUnmounted is the refusal of CheckMounted.
func RefuseUnmounted(host string, s *found.Server) error {
	return lab.Failf("%s is not mounted on %s, and that disk may have its data. %s", s.Unmounted, host, s.AdviseMount())
}

func refuse(m *lab.Node, h found.Hazard) error {
	return lab.Failf("etcdrill won't stop or start %s: its next start would %s. %s", m.Name, h.What, h.Fix)
}

// previewed is the service of a member that has just been read, and that is open for a preview only. Before a change, the gate
// opens the cluster anew. That makes systemd reload its units, so no earlier reading shows what the next start would do.
type previewed interface{ Server() *found.Server }

// readServer returns nil for a member of a lab, and for one whose manifest etcdrill has checked and set aside.
func readServer(ctx context.Context, e *lab.Env, m *lab.Node) (*found.Server, error) {
	if !e.Spec.Target().HasOutsiders || !m.IsFound() {
		return nil, nil
	}
	if service, ok := m.Etcd.Service.(previewed); ok {
		return service.Server(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(readLimit))
	defer cancel()

	unit := e.Spec.Adopt.FullUnit()
	host := supervisors.Read(ctx, m.Host, unit)
	if host.Problem != "" {
		return nil, fmt.Errorf("can't read the settings with which %s would start: %s", m.Name, host.Problem)
	}
	return findServer(host, m, unit), nil
}

func findHazards(ctx context.Context, e *lab.Env, m *lab.Node, s *found.Server) []found.Hazard {
	if s == nil {
		return nil
	}
	if s.PID != 0 && s.OnDisk == nil && !s.Supervision.Immutable {
		e.Note(m.Name, "etcdrill can't follow how it is started, and assumes that its next start has the same settings")
	}

	if len(s.FindHazards()) > 0 {
		ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(readLimit))
		defer cancel()
		s.Members, _ = s.ReadStoredMembers(ctx, m) // an unknown list may have other members
	}
	return s.FindHazards()
}

// findServer finds a member among the servers of its host. An old unit that is disabled may name the same directory.
func findServer(host found.Host, m *lab.Node, unit string) *found.Server {
	var byData, byUnit *found.Server
	for _, s := range host.Servers {
		switch {
		case s.DataDir == m.Etcd.DataDir:
			byData = cmp.Or(byData, s) // those that run come first
		case s.Unit == unit:
			byUnit = s
		}
	}
	return cmp.Or(byData, byUnit)
}
