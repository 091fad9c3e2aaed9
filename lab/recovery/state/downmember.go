package state

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
)

// DownMember is what the host of a member tells that does not answer.
type DownMember struct {
	name    string
	dataDir string
	problem error // its host could not tell
	running bool
	exit    string // how its process ended
	files   datadir.DataFiles
	Cause   cause.Cause
	only    string // what it has that the cluster never had
}

func inspectDown(ctx context.Context, c *lab.Cluster, m *lab.Node) DownMember {
	quick, cancel := context.WithTimeout(ctx, c.Spec.Long(5*time.Second)) // its host may be gone
	defer cancel()
	d := DownMember{name: m.Name, dataDir: m.Etcd.DataDir}
	st, err := m.Etcd.State(quick)
	if d.problem = err; err != nil {
		return d
	}
	ctx, cancel = c.WithTimeout(ctx, time.Minute)
	defer cancel()
	d.running, d.exit, d.Cause = st.Running, st.Exit, cause.Ask(ctx, m, st)
	switch {
	case lab.VerdictOf(settings.LogInside(ctx, m)) == lab.Fail:
		d.files.WAL = true // elsewhere
	case d.running:
		d.files, d.problem = datadir.ReadDataFiles(ctx, m)
	default:
		d.files, d.Cause, d.problem = cause.Inspect(ctx, m, d.Cause)
	}
	return d
}

// isStopped tells that its host has said so. Silence proves nothing.
func (d DownMember) isStopped() bool { return d.problem == nil && !d.running }

// isUsable tells whether a cluster may be able to continue with its data.
func (d DownMember) isUsable() bool {
	return !d.isStopped() || d.files.WAL && !d.Cause.IsDamage()
}

// advise says what helps a member of a cluster that serves.
func (d DownMember) advise() Advice {
	rebuild, start := fmt.Sprintf("etcdrill member replace %s --with %[1]s", d.name), "etcdrill do start "+d.name
	a := Advice{Member: d.name, Cause: d.Cause.Kind, Alone: d.only != ""}
	fix := d.Cause.Fix(d.dataDir, "")
	switch {
	case d.only != "" && d.running:
		a.What, a.Command, a.Remedy = fmt.Sprintf("%s has %s that the cluster never had, so it can't follow the leader", d.name, d.only), rebuild, Rebuild
	case d.only != "":
		a.What, a.Command, a.Remedy = fmt.Sprintf("%s has %s that the cluster never had. Don't start it: it would lose them", d.name, d.only), rebuild, Rebuild
	case d.problem != nil:
		a.What, a.Remedy = fmt.Sprintf("%s does not answer, and its host can't tell why: %s", d.name, d.problem), Unknown
	case d.running && fix != nil:
		a.What, a.Fix, a.Command = fmt.Sprintf("%s is running but not working, because %s", d.name, d.Cause), fix, "etcdrill do restart "+d.name
	case d.running:
		a.What, a.Command = d.name+" runs and does not answer", readLogs+d.name
	case !d.files.HasData() && d.Cause.Kind == cause.PeerCertificate: // a new member would be refused too
		a.What = fmt.Sprintf("%s can't join: %s", d.name, d.Cause)
		a.Fix = fix
	case !d.files.HasData() && !d.Cause.IsData():
		a.What, a.Command, a.Remedy = d.name+" has no data", rebuild, Rebuild
	case d.Cause.IsData():
		a.What, a.Command, a.Remedy = fmt.Sprintf("%s can't start: %s", d.name, d.Cause), rebuild, Rebuild
	case fix != nil:
		a.What, a.Fix, a.Command, a.Remedy = fmt.Sprintf("%s can't start: %s", d.name, d.Cause), fix, start, Start
	case d.Cause.IsFound():
		a.What, a.Command = fmt.Sprintf("%s exited with an error, and %s", d.name, d.Cause), readLogs+d.name
	case strings.HasPrefix(d.exit, "exit ") && d.exit != "exit 0":
		a.What, a.Command = fmt.Sprintf("%s exited with an error: %s", d.name, d.exit), readLogs+d.name
	default:
		a.What, a.Command, a.Remedy = strings.TrimSuffix(fmt.Sprintf("%s is not running: %s", d.name, d.exit), ": "), start, Start
	}
	return a
}
