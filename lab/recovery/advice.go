package recovery

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Advice is something that is wrong with a cluster, and the command that helps.
type Advice struct {
	Member  string `json:"member,omitempty"` // empty: it is about the cluster
	What    string `json:"what"`
	Command string `json:"command,omitempty"` // empty if etcdrill can't know what helps
}

// Changes tells whether the command changes the cluster.
func (a Advice) Changes() bool {
	return a.Command != "" && a.Command != listBackups && !strings.HasPrefix(a.Command, readLogs)
}

// Commands that change nothing.
const (
	readLogs    = "etcdrill logs "
	listBackups = "etcdrill backup list"
)

// Advise says what is wrong with the members of a lab, and with which command to begin. It never advises
// to give up data that another command could still use.
func Advise(ctx context.Context, c *lab.Cluster, look []lab.Status) []Advice {
	quick, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	serves := etcd.Serves(quick, c) == nil
	follows := slices.IndexFunc(look, func(s lab.Status) bool { return s.Up && s.Leader != "" })
	if !serves && follows >= 0 && c.Spec.Adopt != nil { // it may be slow, and people use it
		return []Advice{{What: fmt.Sprintf("the cluster has a leader, but it did not answer %s within 2 s. Look again", look[follows].Name)}}
	}
	if moved := FindMoved(ctx, c); len(moved) > 0 {
		what := "the cluster knows old addresses of its hosts: " + describeMoves(moved)
		if c.Spec.Adopt != nil && !serves {
			what += ". " + unlessRouted
		}
		return []Advice{{What: what, Command: "etcdrill readdress"}}
	}
	found := make([]downMember, len(c.Nodes))
	lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		if look[i].Absent || look[i].Up {
			return nil
		}
		if found[i] = inspectDown(ctx, m); found[i].data && serves && follows >= 0 {
			found[i].only = findAlone(ctx, c, m, c.Nodes[follows])
		}
		return nil
	})
	found = slices.DeleteFunc(found, func(d downMember) bool { return d.name == "" })
	different := ""
	// An adopted cluster may be large and in use, and a comparison reads all data and may write a mark.
	if serves && len(found) == 0 && c.Spec.Adopt == nil {
		different = findDifferent(ctx, c, look)
	}
	return advise(serves, look, found, different)
}

// AdviseIfDown is Advise for the end of a resume or a rollback. It returns nothing if the cluster serves.
func AdviseIfDown(ctx context.Context, e *lab.Env) []Advice {
	look := e.Look(ctx)
	if _, found := lab.FindLeader(look); found {
		return nil
	}
	return Advise(ctx, e.Cluster, look)
}

// findAlone says what a member has that the cluster never had; nothing if that is not known. If such a
// member starts, it never answers, or takes the data of the others and loses its own.
func findAlone(ctx context.Context, c *lab.Cluster, m, other *lab.Node) string {
	quick, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if only, err := etcd.FindStoredHistory(quick, c, m, other); err == nil && only.Any() {
		return only.String()
	}
	return ""
}

// findDifferent says which members have which data, if that differs. A member can get there in
// silence: if it comes back to members with older disks, its log is replaced, and its database is not.
func findDifferent(ctx context.Context, c *lab.Cluster, look []lab.Status) string {
	quick, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	var members []*lab.Node
	for i, m := range c.Nodes {
		if look[i].Up {
			members = append(members, m)
		}
	}
	hashes, err := etcd.Hashes(quick, c, members...)
	if err != nil || etcd.Equal(hashes) { // if they can't be compared now, there is nothing to advise
		return ""
	}
	return etcd.Describe(hashes)
}

// downMember is what the host of a member tells that does not answer.
type downMember struct {
	name    string
	problem error // its host could not tell
	running bool
	exit    string // how its process ended
	data    bool
	last    string // what it said last, if it ended by itself
	only    string // what it has that the cluster never had
}

func inspectDown(ctx context.Context, m *lab.Node) downMember {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // its host may be gone
	defer cancel()
	d := downMember{name: m.Name}
	st, err := m.Etcd.State(ctx)
	if err != nil {
		d.problem = err
		return d
	}
	d.running, d.exit = st.Running, st.Exit
	ids, err := etcd.StoredIdentities(ctx, m, m.Etcd.DataDir)
	if err != nil {
		d.problem = err
		return d
	}
	d.data = ids[0] != ""
	if d.endedByItself() {
		if lines := etcd.ReadTellingLines(ctx, m.Etcd); len(lines) > 0 {
			d.last = lines[len(lines)-1]
		}
	}
	return d
}

// endedByItself tells whether etcd ended because of an error.
func (d downMember) endedByItself() bool {
	return !d.running && strings.HasPrefix(d.exit, "exit ") && d.exit != "exit 0"
}

// uselessData are parts of what etcd says last if the other members have gone on without its data.
var uselessData = []string{
	"is out of range [lastIndex(", // the log is older than what it had confirmed to the leader
	"conflict with committed entry",
	"removed from the cluster",
	"removed from cluster",
}

// advise says what helps a member of a cluster that serves.
func (d downMember) advise() Advice {
	rebuild := fmt.Sprintf("etcdrill member replace %s --with %[1]s", d.name)
	what, command := "", ""
	switch {
	case d.only != "" && d.running:
		what, command = fmt.Sprintf("%s has %s that the cluster never had, so it can't follow the leader", d.name, d.only), rebuild
	case d.only != "":
		what, command = fmt.Sprintf("%s has %s that the cluster never had. Don't start it: it would lose them", d.name, d.only), rebuild
	case d.problem != nil:
		what = fmt.Sprintf("%s does not answer, and its host can't tell why: %s", d.name, d.problem)
	case d.running:
		what, command = d.name+" runs and does not answer", readLogs+d.name
	case !d.data:
		what, command = d.name+" has no data", rebuild
	case !d.endedByItself():
		what, command = strings.TrimSuffix(fmt.Sprintf("%s does not run: %s", d.name, d.exit), ": "), "etcdrill do start "+d.name
	case slices.ContainsFunc(uselessData, func(text string) bool { return strings.Contains(d.last, text) }):
		what, command = fmt.Sprintf("%s can't continue with its data: %s", d.name, d.last), rebuild
	default:
		what, command = fmt.Sprintf("%s ended with an error: %s", d.name, d.last), readLogs+d.name
	}
	return Advice{Member: d.name, What: what, Command: command}
}

// advise is Advise for what was found.
func advise(serves bool, look []lab.Status, down []downMember, different string) []Advice {
	members := slices.DeleteFunc(slices.Clone(look), func(s lab.Status) bool { return s.Absent })
	hasData := func(d downMember) bool { return d.data || d.problem != nil }
	if !serves && len(down) == len(members) && !slices.ContainsFunc(down, hasData) {
		return []Advice{{What: "no member has its data any more. Restore a backup or a snapshot", Command: listBackups}}
	}
	if !serves {
		return []Advice{{What: "the cluster has no quorum, so it refuses writes", Command: "etcdrill recover-quorum"}}
	}
	var out []Advice
	for _, d := range down {
		out = append(out, d.advise())
	}
	alarm := func(kind string) bool {
		return slices.ContainsFunc(members, func(s lab.Status) bool {
			return slices.ContainsFunc(s.Alarms, func(a string) bool { return strings.Contains(a, kind) })
		})
	}
	if alarm("NOSPACE") {
		out = append(out, Advice{What: "the database is full, so the cluster refuses writes", Command: "etcdrill member free-space"})
	}
	if len(down) == 0 && (alarm("CORRUPT") || different != "") {
		out = append(out, Advice{What: strings.TrimSuffix("members have different data: "+different, ": "), Command: "etcdrill member repair"})
	}
	return out
}
