package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// checkTargets refuses nodes that can't become members.
func checkTargets(ctx context.Context, e *lab.Env, records survey.Records, nodes []state.Node) error {
	return lab.Each(nodes, func(i int, p state.Node) error {
		m := e.Nodes[i]
		if !p.Target {
			return nil
		}
		if !p.Old.HasData() {
			if err := nextstart.CheckMounted(ctx, e, m); err != nil {
				return err
			}
		}
		if !p.Config {
			return nil
		}
		if err := controlplane.VerifyChangeable(ctx, m); err != nil {
			return err
		}
		name, _ := records.Find(m.Name).Config.Get("name").(string)
		if name, want := cmp.Or(name, "default"), m.MemberName(); name != want {
			return &lab.Failure{What: "name in the configuration of " + p.Name, Want: want, Got: name}
		}
		return nil
	})
}

// checkTools refuses hosts whose etcdutl doesn't run. A lab that is read-only has no tools there, and only shows the plan.
func (r *Restore) checkTools(ctx context.Context, e *lab.Env) error {
	if !e.Spec.Target().CanWrite {
		return nil
	}
	return lab.Each(r.targets(e), func(_ int, m *lab.Node) error {
		if e.Spec.Etcd == "" && e.Spec.EtcdOf[m.Name] == "" {
			return nil // Its etcdutl is etcdrill itself.
		}
		_, err := etcd.Tool(ctx, e, m, "etcdutl", "version")
		return err
	})
}

// checkContainers refuses what would need other settings in a container.
func (r *Restore) checkContainers(e *lab.Env) error {
	for _, m := range r.affectedNodes(e) {
		switch {
		case !m.Etcd.Restriction.NoReconfigure:
		case r.Quota > 0:
			return lab.Failf("%s runs in a container, so `quota` can't be set. Set quota-backend-bytes where the container is defined", m.Name)
		case !r.nodeState(m).Target:
			return lab.Failf("%s would be no member, but its container would start again. Remove that, or name it in `hosts`", m.Name)
		case m.Etcd.Container != "":
			r.remark(e, "%s: container %s keeps its image and settings", m.Name, m.Etcd.Container)
		}
	}
	return nil
}

// checkCluster refuses a snapshot of another cluster: the lab must know one of the
// members that the snapshot lists. A lab that knows no member accepts any snapshot.
func (r *Restore) checkCluster(k knownClusters, c *datadir.Database) error {
	if len(k.ids) == 0 || len(c.Members) == 0 {
		return nil
	}
	var names []string
	for _, m := range c.Members {
		if slices.Contains(k.ids, m.HexID()) {
			return nil
		}
		names = append(names, m.Name+" "+m.HexID())
	}
	if r.Foreign {
		r.Decided.OtherHistory = true
		return nil
	}
	return lab.Failf("snapshot %s belongs to another cluster, with members %s. A `%s` with `foreign` allows it", r.File,
		strings.Join(names, ", "), lab.StepCommand("restore"))
}

// remark adds a line to the plan, and notes it.
func (r *Restore) remark(e *lab.Env, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.Decided.Remarks = append(r.Decided.Remarks, text)
	e.Note("", "%s", text)
}

// remarkContent says what else than keys the snapshot brings along.
func (r *Restore) remarkContent(e *lab.Env, content *datadir.Database) {
	for _, newer := range r.newer {
		r.remark(e, "%s", newer)
	}
	if r.Copy && !r.isSalvaged() {
		r.remark(e, "%s is a copied database without a checksum, so its values can't be verified. Writes that were only in the WAL are lost", r.File)
	}
	if len(content.Leases) > 0 {
		r.remark(e, "these leases restart with their full TTL: %s", describeLeases(content.Leases))
	}
	if slices.Contains(content.Alarms, "CORRUPT") {
		r.remark(e, "the members had different data when the snapshot was saved (CORRUPT alarm). All of them get the snapshot's data, which may be wrong")
	}
}

// checkQuota refuses a snapshot whose keys fill the quota of a member, because etcd would refuse all
// writes.
func (r *Restore) checkQuota(e *lab.Env, records survey.Records, alarms []string, measure func() (int64, error)) error {
	quota, at := int64(math.MaxInt64), ""
	for _, m := range r.targets(e) {
		s, err := r.newSettings(e, m, func() (settings.Settings, error) { return slices.Clone(records.Find(m.Name).Config), nil })
		if err != nil {
			return err
		}
		n, _ := strconv.ParseInt(fmt.Sprint(s.Get("quota-backend-bytes")), 10, 64)
		if n = cmp.Or(n, etcd.DefaultQuota); n > 0 && n < quota { // a negative one is none
			quota, at = n, m.Name
		}
	}
	full := slices.Contains(alarms, "NOSPACE")
	if at == "" || !full && r.Decided.Size < quota {
		return nil
	}
	size, err := measure()
	if err != nil {
		return err
	}
	use := fmt.Sprintf("%.1f MiB of the quota of %s, %.1f MiB", float64(size)/(1<<20), at, float64(quota)/(1<<20))
	// etcd itself writes a little at its start.
	if size > quota-quota/100 {
		return lab.Failf("the keys in the snapshot need %s, so etcd would refuse all writes. `quota` sets a larger one. "+
			"Or delete keys and run `%s` on the source cluster, and save a new snapshot", use, lab.StepCommand("member", "free-space"))
	}
	if full {
		r.remark(e, "the cluster was full when the snapshot was saved (NOSPACE alarm). The restore drops the key history and the alarm. The data then needs %s", use)
	}
	return nil
}

func (r *Restore) measurePrepared(ctx context.Context, e *lab.Env) (size int64, err error) {
	if r.source() == fromSurvivor {
		m, size, err := r.prepareOnSurvivor(ctx, e)
		if err != nil {
			return 0, err
		}
		return size, control.RemovePaths(ctx, e, []*lab.Node{m}, r.uploadPath)
	}
	err = r.withPrepared(ctx, e, func(_ string, n int64) error {
		size = n
		return nil
	})
	return size, err
}

// preparedPath is where the snapshot for the members is made, on this machine.
func (r *Restore) preparedPath(e *lab.Env) string {
	return filepath.Join(e.Dir, "restore-"+r.Decided.Token+".snapshot")
}

// withPrepared calls do with the snapshot that the members get, and with the size of its database.
func (r *Restore) withPrepared(ctx context.Context, e *lab.Env, do func(file string, size int64) error) error {
	return r.withSnapshot(ctx, e, func(file string) error {
		to := r.preparedPath(e)
		if err := os.RemoveAll(to); err != nil { // a killed process has left it
			return err
		}
		var resets []etcd.Login
		if r.ResetPassword {
			l, err := r.newLogin(e)
			if err != nil {
				return err
			}
			resets = append(resets, *l)
		}
		var size int64
		var both errgroup.Group
		both.Go(func() error { return r.verifyPlanned(file) })
		both.Go(func() (err error) {
			size, err = datadir.PrepareSnapshot(file, to, r.Decided.Revision+r.Decided.Bump, resets...)
			return err
		})
		err := both.Wait()
		if err == nil {
			err = do(to, size)
		}
		return errors.Join(err, os.RemoveAll(to))
	})
}
