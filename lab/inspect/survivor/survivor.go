// Package survivor compares the logs and databases of members that have no quorum, and says with whose data the cluster
// loses least. Recoveries and backups both choose by it.
package survivor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
)

// Set is what the members have. Its slices have the same order.
type Set struct {
	Nodes   []*lab.Node   // those with data
	Logs    []datadir.Log // empty if it can't be read
	Members []Member
	has     [][]datadir.OnlyCopy // see Compare
}

// Member is the state of a member's files.
type Member struct {
	Running bool
	Files   datadir.DataFiles
	Cause   cause.Cause // why it can't start
}

// IsUsable tells whether a cluster may be able to continue with its data.
func (m Member) IsUsable() bool { return m.Running || m.Files.WAL && !m.Cause.IsDamage() }

// Loss is what a member has, or may have, that the chosen one lacks.
type Loss struct {
	Member string
	datadir.OnlyCopy
	tolerated bool // it is only a possibility, and doesn't stand against the choice
}

// Read reads the logs and the databases of nodes.
func Read(ctx context.Context, e *lab.Env, nodes []*lab.Node) (s Set, err error) {
	members := make([]Member, len(nodes))
	err = lab.Each(nodes, func(i int, m *lab.Node) (err error) {
		members[i], err = readMember(ctx, m)
		return err
	})
	if err != nil {
		return s, err
	}
	for i, m := range members {
		if m.Files.HasData() {
			s.Nodes = append(s.Nodes, nodes[i])
			s.Members = append(s.Members, m)
		}
	}

	s.Logs, err = datadir.ReadStoredLogs(ctx, e, s.Nodes)
	for i, m := range s.Members {
		why := cause.Explain(m.Files, s.Logs[i], m.Cause)
		if !m.Running || why.IsDamage() && endsSoon(ctx, s.Nodes[i]) {
			s.Members[i].Running = false
			s.Members[i].Cause = why
		}
	}
	return s, cmp.Or(err, ctx.Err())
}

// endsSoon is true of a member that crashes in a loop, and was seen in a moment when it ran.
func endsSoon(ctx context.Context, node *lab.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	err := lab.Until(ctx, "its process to end", func(ctx context.Context) error {
		state, err := node.Etcd.State(ctx)
		if state.Running {
			return errors.New("it runs")
		}
		return err
	})
	return err == nil
}

func readMember(ctx context.Context, node *lab.Node) (m Member, err error) {
	var isBad bool
	m.Files, isBad, err = datadir.ReadOnBadDisk(func() (datadir.DataFiles, error) { return datadir.ReadDataFiles(ctx, node) })
	switch {
	case isBad:
		m.Files.Damage = err.Error()
		m.Files.Database = true
	case err != nil || !m.Files.HasData():
		return m, err
	}

	state, err := node.Etcd.State(ctx)
	m.Running = state.Running
	if !m.Running {
		m.Cause = cause.Ask(ctx, node, state)
	}
	return m, err
}

// Rank lists all members that can start: the survivors, and then the others by their logs.
func (s Set) Rank() []int {
	survivors := s.FindSurvivors(s.Nodes)
	var others []int
	for i := range s.Nodes {
		if s.CanStart(i) && !slices.Contains(survivors, i) {
			others = append(others, i)
		}
	}
	slices.SortStableFunc(others, func(a, b int) int { return CompareEnds(s.Logs[a].End, s.Logs[b].End) })
	return append(survivors, others...)
}

// ByNode has the logs in the order of all nodes of the lab.
func (s Set) ByNode(e *lab.Env) []datadir.Log {
	logs := make([]datadir.Log, len(e.Nodes))
	for i, m := range s.Nodes {
		logs[slices.Index(e.Nodes, m)] = s.Logs[i]
	}
	return logs
}

// Compare finds out what each member has committed that another one lacks.
func (s *Set) Compare(ctx context.Context) (err error) {
	s.has, err = datadir.CompareLogs(ctx, s.Nodes, s.Logs)
	return err
}

// CanStart tells that nothing is known against starting etcd on the data of a member.
func (s Set) CanStart(i int) bool {
	return s.Logs[i].End != (datadir.Position{}) && !s.Members[i].Cause.IsDamage()
}

// FindSurvivors lists the candidates that can start and lack nothing that another candidate has, the longest log
// first. Any of them makes the same cluster.
func (s Set) FindSurvivors(candidates []*lab.Node) (out []int) {
	counts := func(o Loss) bool {
		return !o.tolerated && slices.ContainsFunc(candidates, func(m *lab.Node) bool { return m.Name == o.Member })
	}
	for i, m := range s.Nodes {
		if slices.Contains(candidates, m) && s.CanStart(i) && !slices.ContainsFunc(s.FindLost(i), counts) {
			out = append(out, i)
		}
	}
	slices.SortStableFunc(out, func(a, b int) int { return CompareEnds(s.Logs[a].End, s.Logs[b].End) })
	if len(out) == 0 {
		return nil
	}
	best := out[0]
	return slices.DeleteFunc(out, func(i int) bool { return len(s.findLaterChanges(best, i)) > 0 })
}

// findLaterChanges lists the changes at the end of a log that a shorter one lacks. Clients may have got an
// answer for them, although no member that is left knows that.
func (s Set) findLaterChanges(long, short int) []datadir.Entry {
	if !s.Logs[short].End.Behind(s.Logs[long].End) {
		return nil
	}
	shared, _ := s.Logs[long].Shared(s.Logs[short])
	return slices.DeleteFunc(slices.Clone(s.Logs[long].Tail), func(e datadir.Entry) bool { return e.Index <= shared || !e.IsChange() })
}

// FindLost lists what is lost if the cluster continues with the data of one member.
func (s Set) FindLost(kept int) []Loss {
	var out []Loss
	for i, m := range s.Nodes {
		only := Loss{Member: m.Name}
		switch applied, end := s.Members[i].Files.Applied, s.Logs[kept].End.Index; {
		case i == kept:
		case s.Logs[i].End == datadir.Position{} && applied > end:
			only.Unknown = fmt.Sprintf("its database has the log up to entry %d, and the log of %s ends at %d", applied, s.Nodes[kept].Name, end)
		case s.Logs[i].End == datadir.Position{}:
			only.Unknown = "its log can't be read"
			only.tolerated = true
		default:
			only.OnlyCopy = s.has[i][kept]
			if later := s.findLaterChanges(i, kept); len(later) > 0 && only.Unknown == "" {
				only.Unknown = "its log ends with writes that may have been acknowledged: " + datadir.DescribeEntries(later)
				only.tolerated = s.CanStart(i) && !only.Any() // FindSurvivors prefers that log, unless it lacks committed writes
			}
		}
		if only.Any() || only.Unknown != "" {
			out = append(out, only)
		}
	}
	return out
}

// Describe says for each member what it has, and what it lacks.
func (s Set) Describe() (out []string) {
	for i, d := range s.Members {
		text := s.Nodes[i].Name + ": its log can't be read"
		if end := s.Logs[i].End; end != (datadir.Position{}) {
			text = fmt.Sprintf("%s: the last entry of its log is %s", s.Nodes[i].Name, end)
		}
		if d.Files.Revision > 0 {
			text += fmt.Sprintf(", its database is at revision %d", d.Files.Revision)
		}
		if d.Cause.IsDamage() {
			out = append(out, fmt.Sprintf("%s. It can't start: %s", text, d.Cause))
			continue
		}
		lost := s.FindLost(i)
		for _, o := range lost {
			if o.Any() {
				text += fmt.Sprintf(". It lacks %s, which %s has", o.OnlyCopy, o.Member)
			} else {
				text += fmt.Sprintf(". What it lacks compared with %s is unknown: %s", o.Member, o.Unknown)
			}
		}
		if len(lost) == 0 {
			text += ". It has all committed changes that the others have"
		}
		out = append(out, text)
	}
	return out
}

// HasOnlyRemains tells that there are files, and that all are known to be damaged.
func (s Set) HasOnlyRemains() bool {
	return len(s.Members) > 0 && !slices.ContainsFunc(s.Members, Member.IsUsable)
}

// CompareEnds orders logs by their ends, the longest first.
func CompareEnds(a, b datadir.Position) int {
	return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index))
}

// RefuseAll is the refusal if no member can start with its data.
func (s Set) RefuseAll() error {
	switch {
	case slices.ContainsFunc(s.Members, Member.IsUsable):
		return errors.New("no member's log could be read, so etcdrill can't tell whose data to keep")
	case len(s.Members) == 0:
		return lab.Failf("no member has its data any more. Restore a backup or a snapshot. Next: etcdrill backup list")
	}
	what := []string{"no member can start with its data"}
	for i, m := range s.Members {
		what = append(what, fmt.Sprintf("%s: %s", s.Nodes[i].Name, m.Cause))
	}
	return lab.Failf("%s", strings.Join(what, ". "))
}
