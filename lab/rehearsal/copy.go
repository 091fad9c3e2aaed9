package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Copy is a cluster as it was at one moment. Close deletes its data.
type Copy struct {
	From  *lab.Cluster
	Spec  lab.Spec // for labs with this copy
	Notes []string // how labs will differ from the original, for people
	Store string   // where the original has its snapshots and backups

	options  Options
	voters   []string // nodes with a voting member
	look     []lab.Status
	names    names
	latency  map[etcd.Link]time.Duration
	version  string // of etcd; empty if no member has told it
	login    *etcd.Login
	dir      string // a store with one snapshot
	snapshot string // its name there
	data     *backup.Snapshot
}

// Options of Take.
type Options struct {
	// WithoutSecrets leaves out the Secrets of Kubernetes.
	WithoutSecrets bool
	// Down also copies a cluster without a quorum, with the data of its best member.
	Down bool
	// NeedsSameEtcd refuses a copy that would run another version than the members.
	NeedsSameEtcd bool
	// IsDry says that no lab will start, so no etcd is downloaded or built.
	IsDry bool
}

// Take copies a cluster. It changes nothing there.
func Take(ctx context.Context, e *lab.Env, o Options) (c *Copy, err error) {
	c = &Copy{From: e.Cluster, options: o}
	if c.names, _ = matchNames(e.Cluster); len(c.names) > 0 {
		all := strings.Join(e.Names(), ", ")
		c.note("in the copy, %s are called %s", all, c.names.translate(all))
	}
	c.look = lookAtOriginal(ctx, e)
	for _, s := range c.look {
		switch {
		case s.Absent:
		case s.Role == "learner":
			c.note("%s is a learner. The copy has a spare node instead", s.Name)
		default:
			c.voters = append(c.voters, s.Name)
			c.version = cmp.Or(c.version, s.Version)
		}
	}
	answers := slices.ContainsFunc(c.look, func(s lab.Status) bool { return s.Up })
	if len(c.voters) == 0 || !answers && !o.Down {
		return nil, lab.Failf("no member answers, so %s can't be copied", e.Title())
	}
	c.Spec = newSpec(e.Cluster)
	c.Spec.Members, c.Spec.Spares = len(c.voters), len(e.Nodes)-len(c.voters)
	if e.Spec.IsEndpointsOnly() {
		c.completeFromClientPort(ctx, e)
	}
	if e.Spec.Kube.HasPods() {
		c.note("the API servers of the copy have no controllers and no kubelets, so nothing acts on its data")
	}
	if c.login, err = etcd.ReadLogin(e.Cluster); err != nil {
		return nil, err
	}
	if err := c.takeChangedSettings(ctx, e); err != nil {
		return nil, err
	}
	c.latency = etcd.ReadLatencies(ctx, e.Cluster, c.look)
	if trips := c.listRoundTrips(c.names); len(trips) > 0 {
		c.Spec.Origin = &lab.Origin{RoundTrips: trips}
	}

	own, err := backup.OpenStore(e, "")
	if err != nil {
		return nil, err
	}
	c.Store = own.Dir
	if c.dir, err = backup.TempDir(os.TempDir()); err != nil {
		return nil, err
	}
	if err := c.takeEtcd(ctx, e); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	save := (&backup.SaveSnapshot{Store: c.dir, NoBoot: true}).Do
	if _, leads := lab.FindLeader(c.look); !leads && o.Down {
		c.note("%s has no quorum, so the copy has the data of its best member", e.Title())
		e = &lab.Env{Cluster: e.Cluster, Observe: e.Observe} // what this backup lacks is of no interest
		save = (&backup.Save{Store: c.dir, NoBoot: true}).Do
	}
	name, saved, err := save(ctx, e)
	if err == nil && saved.Data == nil {
		err = lab.Failf("it lacks %s", strings.Join(saved.Missing, "; "))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s can't be copied: %w", e.Title(), err), c.Close())
	}
	c.snapshot, c.data = name, saved.Data
	return c, nil
}

func (c *Copy) note(format string, args ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf(format, args...))
}

// Close deletes the data of the copy. Labs that have it keep it.
func (c *Copy) Close() error { return os.RemoveAll(c.dir) }

// newSpec describes a lab like a cluster, without the number of its members.
func newSpec(c *lab.Cluster) lab.Spec {
	s := c.Spec
	s.Adopt, s.Disk, s.Discovery, s.Peers, s.Leased = nil, 0, "static", "lab", false
	s.Kube = lab.Kubernetes{ControlPlanes: s.Kube.ControlPlanes, ExternalEtcd: s.Kube.ExternalEtcd, Isolated: s.Kube.ControlPlanes > 0}
	s.Origin = nil
	s.TLS = "mutual"
	if c.TLS == nil {
		s.TLS = "off"
	}
	s.Flags = map[string]string{}
	s.FlagsAreCopied = true
	maps.Copy(s.Flags, c.Spec.Flags)
	for _, n := range c.Nodes {
		shared := settings.Shared(n.Etcd.Started)
		maps.DeleteFunc(shared, func(key, _ string) bool { return settings.IsKnown(key) && !settings.IsPortable(key) })
		maps.Copy(s.Flags, shared)
	}
	return s
}

// Driver makes a driver whose new labs are copies. Observe is as in lab.Env. All else is done by
// the given driver.
func (c *Copy) Driver(d lab.Driver, observe func(context.Context, *lab.Cluster) []lab.Status) lab.Driver {
	return &driver{Driver: d, fill: c.fill, observe: observe}
}

type driver struct {
	lab.Driver
	fill    func(context.Context, *lab.Env) error
	observe func(context.Context, *lab.Cluster) []lab.Status
}

func (d *driver) Up(ctx context.Context, id string, spec lab.Spec) (*lab.Cluster, error) {
	c, err := d.Driver.Up(ctx, id, spec)
	if err != nil {
		return nil, err
	}
	if err := d.fill(ctx, &lab.Env{Cluster: c, Observe: d.observe, Owner: "original"}); err != nil {
		return nil, errors.Join(fmt.Errorf("data of the original: %w", err), d.Driver.Down(context.WithoutCancel(ctx), id))
	}
	return c, nil
}

// FindEtcd is that of lab.EtcdFinder.
func (d *driver) FindEtcd(ctx context.Context, spec lab.Spec) (lab.Spec, error) {
	if finder, ok := d.Driver.(lab.EtcdFinder); ok {
		return finder.FindEtcd(ctx, spec)
	}
	return spec, nil
}

// noticeable is a round trip time that a lab on one machine doesn't have by itself.
const noticeable = time.Millisecond

// listRoundTrips returns the distances between the voters, under their names in a lab.
func (c *Copy) listRoundTrips(inLab names) map[string]map[string]time.Duration {
	trips := map[string]map[string]time.Duration{}
	for _, a := range c.voters {
		row := map[string]time.Duration{}
		for _, b := range c.voters {
			there, back := c.latency[etcd.Link{From: a, To: b}], c.latency[etcd.Link{From: b, To: a}]
			trip := cmp.Or(min(there, back), there, back)
			if c.From.Driver == "local" || len(c.From.Spec.RoundTrips) > 0 { // All else that was measured there is noise.
				trip = c.From.Spec.RoundTrip(a, b)
			}
			if trip >= noticeable {
				row[inLab.translate(b)] = trip
			}
		}
		if len(row) > 0 {
			trips[inLab.translate(a)] = row
		}
	}
	return trips
}

// Fit removes from Spec what a driver doesn't offer, and notes it.
func (c *Copy) Fit(ctx context.Context, d lab.Driver) {
	if why := d.Capabilities(ctx)[lab.CapKube]; why != "" && c.Spec.Kube.ControlPlanes > 0 {
		c.note("the copy has no API servers: %s", why)
		c.Spec.Kube = lab.Kubernetes{}
	}
}

// Describe says what is copied, such as "3 members, 2 spare nodes, revision 4711".
func (c *Copy) Describe() string {
	out := []string{fmt.Sprintf("members %s", strings.Join(c.voters, ", "))}
	if n := c.Spec.Kube.ControlPlanes; n > 0 {
		out = append(out, lab.Counted(n, "API server"))
	}
	var longest time.Duration
	for _, row := range c.listRoundTrips(c.names) {
		longest = max(longest, slices.Max(slices.Collect(maps.Values(row))))
	}
	if longest > 0 {
		out = append(out, fmt.Sprintf("up to %s between them", longest.Round(100*time.Microsecond)))
	}
	out = append(out, lab.Counted(int(c.data.Keys), "key"), fmt.Sprintf("%.1f MB", float64(c.data.Size)/1e6))
	return strings.Join(out, ", ")
}
