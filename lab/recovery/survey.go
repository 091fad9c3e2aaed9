package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
)

// survey is what the members of a cluster without a quorum have.
type survey struct {
	nodes   []*lab.Node   // those with data
	logs    []datadir.Log // empty if it can't be read
	members []downMember
	has     [][]datadir.OnlyCopy // see compare
}

// surveyData reads the logs and the databases of all nodes that can be reached.
func surveyData(ctx context.Context, e *lab.Env, places []NodeState) (s survey, err error) {
	members := make([]downMember, len(places))
	err = lab.Each(places, func(i int, p NodeState) (err error) {
		m, d := e.Nodes[i], &members[i]
		if *d = (downMember{name: m.Name, dataDir: m.Etcd.DataDir, running: p.Ran}); p.Away || !p.Dir {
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
		d.cause = cause.Ask(ctx, m, st)
		return err
	})
	if err != nil {
		return s, err
	}
	for i, d := range members {
		if d.files.HasData() {
			s.nodes, s.members = append(s.nodes, e.Nodes[i]), append(s.members, d)
		}
	}
	if s.logs, err = datadir.ReadStoredLogs(ctx, e, s.nodes); err != nil {
		return s, err
	}
	for i := range s.members {
		if d := &s.members[i]; !d.running {
			d.cause = cause.Explain(d.files, s.logs[i], d.cause)
		}
	}
	return s, ctx.Err()
}

// byNode has the logs in the order of all nodes of the lab.
func (s survey) byNode(e *lab.Env) []datadir.Log {
	logs := make([]datadir.Log, len(e.Nodes))
	for i, m := range s.nodes {
		logs[indexOfNode(e, m.Name)] = s.logs[i]
	}
	return logs
}

// compare finds out what each member has committed that another one lacks.
func (s *survey) compare(ctx context.Context) (err error) {
	s.has, err = datadir.CompareLogs(ctx, s.nodes, s.logs)
	return err
}

// canStart tells that nothing is known against starting etcd on the data of a member.
func (s survey) canStart(i int) bool {
	return s.logs[i].End != (datadir.Position{}) && !s.members[i].cause.IsDamage()
}

// findSurvivors lists the members that can start and lack nothing, the longest log first. Any of them makes
// the same cluster.
func (s survey) findSurvivors() (out []int) {
	for i := range s.nodes {
		if s.canStart(i) && !slices.ContainsFunc(s.findLost(i), func(o OnlyCopy) bool { return !o.unread }) {
			out = append(out, i)
		}
	}
	slices.SortStableFunc(out, func(a, b int) int { return compareEnds(s.logs[a].End, s.logs[b].End) })
	if len(out) == 0 {
		return nil
	}
	best := out[0]
	return slices.DeleteFunc(out, func(i int) bool { return len(s.findLaterChanges(best, i)) > 0 })
}

// findLaterChanges lists the changes at the end of a log that a shorter one lacks. Clients may have got an
// answer for them, although no member that is left knows that.
func (s survey) findLaterChanges(long, short int) []datadir.Entry {
	if !s.logs[short].End.Behind(s.logs[long].End) {
		return nil
	}
	shared, _ := s.logs[long].Shared(s.logs[short])
	return slices.DeleteFunc(slices.Clone(s.logs[long].Tail), func(e datadir.Entry) bool { return e.Index <= shared || !e.IsChange() })
}

// findLost lists what is lost if the cluster continues with the data of one member.
func (s survey) findLost(kept int) []OnlyCopy {
	var out []OnlyCopy
	for i, m := range s.nodes {
		only := OnlyCopy{Member: m.Name}
		switch applied, end := s.members[i].files.Applied, s.logs[kept].End.Index; {
		case i == kept:
		case s.logs[i].End == datadir.Position{} && applied > end:
			only.Unknown = fmt.Sprintf("its database has the log up to entry %d, and the log of %s ends at %d", applied, s.nodes[kept].Name, end)
		case s.logs[i].End == datadir.Position{}:
			only.Unknown, only.unread = "its log can't be read", true
		default:
			only.OnlyCopy = s.has[i][kept]
			if later := s.findLaterChanges(i, kept); !s.canStart(i) && len(later) > 0 && only.Unknown == "" {
				only.Unknown = "its log ends with writes that may have been acknowledged: " + describeEntries(later)
			}
		}
		if only.Any() || only.Unknown != "" {
			out = append(out, only)
		}
	}
	return out
}

// describe says for each member what it has, and what it lacks.
func (s survey) describe() (out []string) {
	for i, d := range s.members {
		text := d.name + ": its log can't be read"
		if end := s.logs[i].End; end != (datadir.Position{}) {
			text = fmt.Sprintf("%s: the last entry of its log is %s", d.name, end)
		}
		if d.files.Revision > 0 {
			text += fmt.Sprintf(", its database is at revision %d", d.files.Revision)
		}
		if d.cause.IsDamage() {
			out = append(out, fmt.Sprintf("%s. It can't start: %s", text, d.cause))
			continue
		}
		lost := s.findLost(i)
		for _, o := range lost {
			if o.Any() {
				text += fmt.Sprintf(". It lacks %s, which %s has", o.OnlyCopy, o.Member)
			} else {
				text += fmt.Sprintf(". What it lacks of %s is not known: %s", o.Member, o.Unknown)
			}
		}
		if len(lost) == 0 {
			text += ". It has all committed changes that the others have"
		}
		out = append(out, text)
	}
	return out
}

// refuseAll is the refusal if no member can start with its data.
func (s survey) refuseAll() error {
	if slices.ContainsFunc(s.members, downMember.isUsable) {
		return errors.New("no member's log could be read, so it is not known whose data to keep")
	}
	advice := adviseRemains(s.members)
	return lab.Failf("%s. Next: %s", advice.What, advice.Command)
}
