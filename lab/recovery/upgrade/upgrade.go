// Package upgrade has the operations that replace what members run with: etcd, Kubernetes and certificates.
package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/knownbugs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Upgrade installs another release of etcd on all members, one after the other and the
// leader last. Before that it names all that is known to fail (FE49, FE50, FE67): what the new
// release would do with the data and the settings of each member, and members that are down.
//
// It can be rolled back as long as one member has the old minor release. Then the
// version of the cluster rises, and only a downgrade leads back. For a downgrade, etcd
// first converts its data to the old format.
type Upgrade struct {
	To   string `yaml:"to" input:"path" doc:"etcd version, such as 3.6.17, or a directory with etcd, etcdctl and etcdutl (default: the embedded ones)"`
	Down bool   `doc:"downgrade by one minor version"`

	Dir     string      `yaml:"-" json:",omitempty"` // Stored journals may have it instead of To. Their steps need only Decided.
	Decided UpgradePlan `yaml:"-"`

	refusal error // see Refusal
}

// UpgradePlan is the plan of an Upgrade.
type UpgradePlan struct {
	Was      state.Cluster
	Order    []string // nodes that get other binaries, the leader last
	From, To string   // releases, such as 3.6.16; From is that of the leader
	Tools    []Binary
	Renamed  map[string][]string `json:",omitempty"` // settings that get another key, by node
}

// Binary is one of etcd's tools on this machine.
type Binary struct {
	Name   string // on the hosts
	File   string
	SHA256 string
}

func (d *UpgradePlan) noteRenamed(member string, renamed []string) {
	if d.Renamed == nil {
		d.Renamed = map[string][]string{}
	}
	d.Renamed[member] = renamed
}

// hasOtherProgram compares a member's etcd with a checksum. One that can't be read is an obstacle.
func (o *obstacles) hasOtherProgram(ctx context.Context, e *lab.Env, m *lab.Node, want string) bool {
	sum, err := datadir.SumOnHost(ctx, e, m, path.Join(m.Etcd.Bin, "etcd"))
	o.addError(m.Name, err)
	return err == nil && sum != want
}

func (u *Upgrade) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) error {
	var d UpgradePlan
	var size int64
	dir, err := findDir(ctx, e, u.To)
	if err != nil {
		return err
	}
	if d.To, err = u.readRelease(ctx, dir); err != nil {
		return err
	}
	if versions.Minor(d.To) == "3.4" {
		return lab.Failf("can't go to etcd %s: etcdrill upgrades from 3.4, but installs only 3.5 or later", d.To)
	}
	if d.Tools, size, err = findTools(dir); err != nil {
		return err
	}
	list, err := reader.ReadList(ctx)
	if err != nil {
		return err
	}
	var o obstacles
	u.refusal = refuseForeign(e)
	d.Was, err = decide.Membership(ctx, reader, plan.ToRestart)
	o.addError("", err)
	whole := err == nil || len(d.Was.Members) == len(list.Members) // an alarm is no reason not to look

	releases, err := u.checkReleases(ctx, reader, &o, d.To)
	if err != nil {
		return err
	}
	if e.Spec.IsEndpointsOnly() {
		o.checkAsClient(ctx, e, releases, d.To)
		return o.err()
	}
	members := reader.Records.Where(func(r *survey.Record) bool { return releases[r.Name] != "" })
	if err := readForRelease(ctx, reader, members, d.To); err != nil {
		return err
	}
	for _, r := range members {
		m := reader.Node(r)
		l := etcd.Membership{Cluster: list.Cluster, Members: r.Members}
		if err := checkRead(r); err != nil {
			o.addError(m.Name, err)
			continue
		}
		if whole && !d.Was.Members.Matches(l) {
			o.addError(m.Name, &lab.Failure{What: "its member list", Want: d.Was.Members.String(), Got: state.DescribeMembership(l)})
		}
		if renamed := o.checkRelease(ctx, e, m, r, d.To); len(renamed) > 0 {
			d.noteRenamed(m.Name, renamed)
		}
		if u.refusal == nil && o.hasOtherProgram(ctx, e, m, d.Tools[0].SHA256) {
			d.Order = append(d.Order, m.Name)
			o.addError("", control.CheckFreeSpace(ctx, m, m.Etcd.Bin, size))
		}
	}
	if whole {
		o.addError("", state.VerifyEqualData(ctx, e, d.Was.Members))
	}
	if err := o.err(); err != nil {
		return err
	}
	if u.refusal != nil {
		e.Note("", "nothing blocks etcd %s if you install it yourself: the versions, data and settings are all compatible", d.To)
		return nil
	}
	if len(d.Order) == 0 {
		e.Note("", "all members already run etcd %s: nothing to do", d.To)
		return nil
	}
	d.From = d.Was.Version
	for _, note := range knownbugs.Compare(d.From, d.To) {
		e.Note("", "%s", note)
	}
	d.Was.SortForChange(d.Order)
	u.Decided = d
	return nil
}

// Refusal is for members that another tool has set up. A dry run still tells whether that tool can upgrade them.
func (u *Upgrade) Refusal() error { return u.refusal }

// checkReleases finds the releases of the members, and what they alone say against the upgrade. It
// returns those of the members that can be looked at further.
func (u *Upgrade) checkReleases(ctx context.Context, reader *survey.Reader, o *obstacles, to string) (map[string]string, error) {
	e := reader.Env()
	look := reader.Look()
	leader, ok := lab.FindLeader(look)
	if !ok {
		return nil, errors.New("the cluster has a quorum but no leader was found")
	}
	releases := map[string]string{}
	mixed := false
	for _, st := range look {
		if !slices.ContainsFunc(reader.List.Members, func(x etcd.Listed) bool { return x.Node != nil && x.Node.Name == st.Name }) {
			continue
		}
		switch {
		case !st.Up || st.Version == "":
			o.add(st.Name, "does not answer, but an upgrade needs all members. Start or replace it first")
		case versions.Minor(st.Version) != versions.Minor(leader.Version):
			mixed = true
			o.add("", "the members have different minor versions: %s has %s, %s has %s. Finish the upgrade of %[3]s, or undo it", leader.Name, leader.Version, st.Name, st.Version)
		default:
			if err := u.checkPath(st.Version, to); err != nil {
				o.addError("", err) // the data and the settings must fit another release first
			} else {
				releases[st.Name] = st.Version
			}
		}
	}
	if mixed {
		return nil, nil
	}
	for _, m := range e.Nodes {
		if _, ok := releases[m.Name]; !ok || e.Spec.IsEndpointsOnly() {
			continue
		}
		v, err := etcd.VersionsOf(ctx, e.Cluster, m)
		if err != nil {
			o.addError(m.Name, err)
		} else if versions.Minor(v.Cluster) != versions.Minor(leader.Version) {
			o.add("", "the cluster has version %s, but its members have %s. They were just upgraded, or a downgrade is in progress. Wait, or run `etcdctl downgrade cancel`", v.Cluster, leader.Version)
		}
	}
	return releases, nil
}

// checkPath refuses upgrades and downgrades that etcd doesn't support.
func (u *Upgrade) checkPath(from, to string) error {
	refuse := func(why string) error { return lab.Failf("can't go from etcd %s to %s: %s", from, to, why) }
	a, aerr := versions.Parse(from)
	b, berr := versions.Parse(to)
	if err := errors.Join(aerr, berr); err != nil {
		return err
	}
	step := b[1] - a[1]
	switch {
	case a[0] != b[0]:
		return refuse("the major versions differ")
	case u.Down && step != -1:
		return refuse("a downgrade must go down exactly one minor version")
	case u.Down:
		return nil
	case step < 0:
		return refuse("that is a downgrade, which needs `down`")
	case step > 1:
		next := fmt.Sprintf("%d.%d", a[0], a[1]+1)
		return refuse(fmt.Sprintf("upgrade to %s first, with `to: %s`", next, cmp.Or(release.Newest(next), next+".0")))
	case step == 1 && slices.Compare(a[:], joins37[:]) < 0 && a[1] == joins37[1]:
		return refuse("upgrade all members to the newest 3.6 first. 3.7 needs the other members to run at least 3.6.11")
	}
	return nil
}

// joins37 is the first 3.6 that etcd's upgrade guide allows in one cluster with 3.7.
var joins37 = [3]int{3, 6, 11}

// findDir finds the directory with the etcd that a version or a path names. It is empty for the embedded one.
func findDir(ctx context.Context, e *lab.Env, to string) (string, error) {
	number := release.Parse(to)
	if number == "" {
		return to, nil
	}
	if number == version.Version {
		return "", nil
	}
	options := release.Options{Say: func(what string) { e.Note("", "%s", what) }}
	if !e.Spec.IsEndpointsOnly() { // Otherwise only a copy on this machine will run it.
		out, err := e.Run(ctx, e.Nodes[0].Host, lab.Cmd{Dir: "/", Argv: []string{"uname", "-sm"}})
		if err != nil {
			return "", err
		}
		options.Platform = lab.ParsePlatform(string(out.Stdout))
	}
	return release.Find(ctx, number, options)
}

// readRelease reads the release of the new etcd.
func (u *Upgrade) readRelease(ctx context.Context, dir string) (string, error) {
	if dir == "" {
		return version.Version, nil
	}
	if number := release.Parse(u.To); number != "" {
		return number, nil // it may be for another platform
	}
	return release.Read(ctx, dir)
}

// findTools finds the new binaries, etcd first, and their size.
func findTools(dir string) (out []Binary, size int64, err error) {
	for _, name := range []string{"etcd", "etcdctl", "etcdutl"} {
		file, err := filepath.Abs(filepath.Join(dir, name))
		if dir == "" {
			file, err = release.FindEmbedded() // etcdrill is all three, depending on the name it is called by
		}
		if err != nil {
			return nil, 0, err
		}
		if len(out) > 0 && file == out[0].File {
			out = append(out, Binary{Name: name, File: file, SHA256: out[0].SHA256})
			continue // it becomes a link on the hosts
		}
		sum, n, err := lab.HashFile(file)
		if err != nil {
			return nil, 0, lab.KeyErrorf("{to}: the directory must contain etcd, etcdctl and etcdutl: %w", err)
		}
		out = append(out, Binary{Name: name, File: file, SHA256: sum})
		size += n
	}
	return out, size, nil
}

// findPlannedTools returns the binaries to install. If the plan is for the embedded etcd, etcdrill itself may have been replaced
// before a resume. Then it finds the planned version anew.
func (d UpgradePlan) findPlannedTools(ctx context.Context, e *lab.Env) ([]Binary, error) {
	isEmbedded := len(d.Tools) > 1 && d.Tools[0].File == d.Tools[1].File
	if !isEmbedded {
		return d.Tools, nil
	}
	if sum, _, err := lab.HashFile(d.Tools[0].File); err == nil && sum == d.Tools[0].SHA256 {
		return d.Tools, nil
	}
	dir, err := findDir(ctx, e, d.To)
	if err != nil {
		return nil, err
	}
	tools, _, err := findTools(dir)
	return tools, err
}

func (u *Upgrade) Steps(e *lab.Env) ([]operation.Step, error) {
	d := u.Decided
	if len(d.Order) == 0 {
		return nil, nil
	}
	c := builder{members.NewStepBuilder(e, d.Was, 0)}
	hosts, err := control.FindNodes(e.Cluster, d.Order)
	if err != nil {
		return nil, err
	}
	c.uploadBinaries(d, hosts)
	if u.Down {
		c.enableDowngrade(versions.Minor(d.From), versions.Minor(d.To))
	}
	startStep := func(name string) string { return "start " + name + " with etcd " + d.To }
	for _, name := range d.Order {
		c.HandOverIfLeader(name)
		c.StopMember(name, "")
		c.swapBinaries(name, d.To, d.Renamed[name])
		c.StartMember(name, operation.Step{
			Name:   startStep(name),
			Verify: func(ctx context.Context, e *lab.Env) error { return verifyRelease(ctx, e, c.FindNode(name), d.To) },
			Undo:   func(ctx context.Context, e *lab.Env) error { return etcd.Stop(ctx, e, c.FindNode(name)) },
		})
	}
	if from, to := versions.Minor(d.From), versions.Minor(d.To); !u.Down && from != to {
		c.EndWayBack(startStep(d.Order[len(d.Order)-1]), "all members run etcd "+to+". Downgrade instead")
	}
	members, err := control.FindNodes(e.Cluster, d.Was.Members.Names())
	if err != nil {
		return nil, err
	}
	c.AddStep(operation.Step{
		Name:  "verify the versions",
		Limit: versionLimit,
		Verify: func(ctx context.Context, e *lab.Env) error {
			if err := waitForVersion(ctx, e, members, versions.Minor(d.To)); err != nil {
				return err
			}
			return waitForDowngradeEnd(ctx, e, members)
		},
	})
	return c.FinishAndClean("the old binaries are deleted. Upgrade or downgrade instead", func(ctx context.Context, e *lab.Env) error { return c.removeBinaries(ctx, e, hosts) })
}
