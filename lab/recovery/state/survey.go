package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
)

// Survey is what the members of a cluster without a quorum have.
type Survey struct {
	Nodes   []*lab.Node   // those with data
	Logs    []datadir.Log // empty if it can't be read
	Members []DownMember
	has     [][]datadir.OnlyCopy // see compare
}

// SurveyData reads the logs and the databases of all nodes that can be reached.
func SurveyData(ctx context.Context, e *lab.Env, places []Node) (s Survey, err error) {
	members := make([]DownMember, len(places))
	err = lab.Each(places, func(i int, p Node) (err error) {
		m, d := e.Nodes[i], &members[i]
		if *d = (DownMember{name: m.Name, dataDir: m.Etcd.DataDir, running: p.Ran}); p.Away || !p.Dir {
			return nil
		}
		d.files, err = datadir.ReadDataFiles(ctx, m)
		if exit := (*lab.ExitError)(nil); errors.As(err, &exit) && exit.Signal == "" { // as on a failing disk
			d.files.Damage, d.files.Database, err = exit.Text(), true, nil
		}
		if err != nil || p.Ran {
			return err
		}
		st, err := m.Etcd.State(ctx)
		d.Cause = cause.Ask(ctx, m, st)
		return err
	})
	if err != nil {
		return s, err
	}
	for i, d := range members {
		if d.files.HasData() {
			s.Nodes, s.Members = append(s.Nodes, e.Nodes[i]), append(s.Members, d)
		}
	}
	if s.Logs, err = datadir.ReadStoredLogs(ctx, e, s.Nodes); err != nil {
		return s, err
	}
	for i := range s.Members {
		if d := &s.Members[i]; !d.running {
			d.Cause = cause.Explain(d.files, s.Logs[i], d.Cause)
		}
	}
	return s, ctx.Err()
}

// ByNode has the logs in the order of all nodes of the lab.
func (s Survey) ByNode(e *lab.Env) []datadir.Log {
	logs := make([]datadir.Log, len(e.Nodes))
	for i, m := range s.Nodes {
		logs[IndexOfNode(e, m.Name)] = s.Logs[i]
	}
	return logs
}

// Compare finds out what each member has committed that another one lacks.
func (s *Survey) Compare(ctx context.Context) (err error) {
	s.has, err = datadir.CompareLogs(ctx, s.Nodes, s.Logs)
	return err
}

// CanStart tells that nothing is known against starting etcd on the data of a member.
func (s Survey) CanStart(i int) bool {
	return s.Logs[i].End != (datadir.Position{}) && !s.Members[i].Cause.IsDamage()
}

// FindSurvivors lists the candidates that can start and lack nothing that another candidate has, the longest log
// first. Any of them makes the same cluster.
func (s Survey) FindSurvivors(candidates []*lab.Node) (out []int) {
	counts := func(o OnlyCopy) bool {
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
func (s Survey) findLaterChanges(long, short int) []datadir.Entry {
	if !s.Logs[short].End.Behind(s.Logs[long].End) {
		return nil
	}
	shared, _ := s.Logs[long].Shared(s.Logs[short])
	return slices.DeleteFunc(slices.Clone(s.Logs[long].Tail), func(e datadir.Entry) bool { return e.Index <= shared || !e.IsChange() })
}

// FindLost lists what is lost if the cluster continues with the data of one member.
func (s Survey) FindLost(kept int) []OnlyCopy {
	var out []OnlyCopy
	for i, m := range s.Nodes {
		only := OnlyCopy{Member: m.Name}
		switch applied, end := s.Members[i].files.Applied, s.Logs[kept].End.Index; {
		case i == kept:
		case s.Logs[i].End == datadir.Position{} && applied > end:
			only.Unknown = fmt.Sprintf("its database has the log up to entry %d, and the log of %s ends at %d", applied, s.Nodes[kept].Name, end)
		case s.Logs[i].End == datadir.Position{}:
			only.Unknown, only.tolerated = "its log can't be read", true
		default:
			only.OnlyCopy = s.has[i][kept]
			if later := s.findLaterChanges(i, kept); len(later) > 0 && only.Unknown == "" {
				only.Unknown = "its log ends with writes that may have been acknowledged: " + DescribeEntries(later)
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
func (s Survey) Describe() (out []string) {
	for i, d := range s.Members {
		text := d.name + ": its log can't be read"
		if end := s.Logs[i].End; end != (datadir.Position{}) {
			text = fmt.Sprintf("%s: the last entry of its log is %s", d.name, end)
		}
		if d.files.Revision > 0 {
			text += fmt.Sprintf(", its database is at revision %d", d.files.Revision)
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
func (s Survey) HasOnlyRemains() bool {
	return len(s.Members) > 0 && !slices.ContainsFunc(s.Members, DownMember.isUsable)
}

// RefuseAll is the refusal if no member can start with its data.
func (s Survey) RefuseAll() error {
	if slices.ContainsFunc(s.Members, DownMember.isUsable) {
		return errors.New("no member's log could be read, so etcdrill can't tell whose data to keep")
	}
	if s.HasOnlyRemains() {
		return lab.Failf("%s", describeRemains(s.Members))
	}
	advice := adviseRemains(s.Members)
	return lab.Failf("%s. Next: %s", advice.What, advice.Command)
}

// FindMajority finds the nodes that can start with the data of more than half of the voting members
// of one cluster; of is the number of voting members. That number comes from the longest
// log, because a configuration only lists the members of the time when its member joined.
//
// It returns a *lab.Failure if these could elect a leader that lacks writes which another
// member knows to be committed. Their disks must be from an earlier time then.
func FindMajority(ctx context.Context, e *lab.Env, places []Node) (have []string, of int, all Survey, err error) {
	if all, err = SurveyData(ctx, e, places); err != nil {
		return nil, 0, all, err
	}
	logs, starts := all.ByNode(e), make([]bool, len(places))
	for i, m := range all.Nodes {
		starts[IndexOfNode(e, m.Name)] = all.CanStart(i)
	}
	groups, last := map[string][]string{}, map[string]datadir.Log{}
	for i, p := range places {
		if cluster := p.Old.Cluster; p.Old.IsKnown() && (last[cluster].End == datadir.Position{} || last[cluster].End.Behind(logs[i].End)) {
			last[cluster] = logs[i]
		}
	}
	for i, p := range places {
		member, cluster := p.Old.Member, p.Old.Cluster
		for _, id := range last[cluster].Voters {
			if etcd.HexID(id) == member && len(logs[i].Voters) > 0 && starts[i] {
				groups[cluster] = append(groups[cluster], p.Name)
			}
		}
	}
	for cluster, names := range groups {
		voters := len(last[cluster].Voters)
		if of = max(of, voters); len(names) >= lab.Quorum(voters) && len(names) > len(have) {
			have, of = names, voters
		}
	}
	return have, of, all, verifyCommitted(places, logs, have, of)
}

// CompareEnds orders logs by their ends, the longest first.
func CompareEnds(a, b datadir.Position) int {
	return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index))
}

// DescribeMajority says what FindMajority has found.
func DescribeMajority(have []string, of int) string {
	if of == 1 {
		return have[0] + ", the only member, still has its data"
	}
	return fmt.Sprintf("%s still have their data. They are a majority of the %d members", strings.Join(have, ", "), of)
}
