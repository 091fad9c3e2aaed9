package recovery

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// verifyCommitted returns a *lab.Failure if some of the members could elect a leader without
// entries that one of them knows to be committed, or if two of them know different entries at one
// place to be committed. A quorum had these entries once, so disks were replaced by older ones.
// voters is the number of voting members.
func verifyCommitted(places []NodeState, logs []etcd.Log, members []string, voters int) error {
	best := -1
	for i, p := range places {
		if slices.Contains(members, p.Name) && (best < 0 || logs[i].Commit > logs[best].Commit) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	for i, p := range places {
		for j, other := range places[:i] {
			shared, known := logs[i].Shared(logs[j])
			if slices.Contains(members, p.Name) && slices.Contains(members, other.Name) && known && shared < min(logs[i].Commit, logs[j].Commit) {
				return lab.Failf("%s and %s have different histories. Both have committed entries up to %d, but only those up to %d are the same", other.Name, p.Name, min(logs[i].Commit, logs[j].Commit), shared)
			}
		}
	}
	last := logs[best].Commit
	var lack []string
	for i, p := range places {
		shared, known := logs[best].Shared(logs[i])
		if slices.Contains(members, p.Name) && (logs[i].End.Index < last || known && shared < last) {
			lack = append(lack, p.Name)
		}
	}
	if len(lack) < lab.Quorum(voters) {
		return nil
	}
	return lab.Failf("%s lack writes that %s knows to be committed, so their disks are from an earlier time. Started together, they would delete these writes on %s",
		strings.Join(lack, ", "), places[best].Name, places[best].Name)
}

// survey is what the members of a cluster without a quorum have.
type survey struct {
	nodes []*lab.Node
	logs  []etcd.Log // empty if it can't be read
	has   [][]etcd.OnlyCopy
}

// surveyData compares the logs of nodes that have data.
func surveyData(ctx context.Context, e *lab.Env, nodes []*lab.Node) (survey, error) {
	logs, err := etcd.ReadStoredLogs(ctx, e, nodes)
	if err != nil {
		return survey{}, err
	}
	has, err := etcd.CompareLogs(ctx, nodes, logs)
	return survey{nodes: nodes, logs: logs, has: has}, err
}

// findLost lists what is lost if the cluster continues with the data of one member.
func (s survey) findLost(kept int) []OnlyCopy {
	var out []OnlyCopy
	for i, m := range s.nodes {
		only := OnlyCopy{Member: m.Name}
		switch {
		case i == kept:
		case s.logs[i].End == etcd.Position{}:
			only.Unknown = "its log can't be read"
		default:
			only.OnlyCopy = s.has[i][kept]
		}
		if only.Any() || only.Unknown != "" {
			out = append(out, only)
		}
	}
	return out
}

// describe says for each member what it has, and what it lacks.
func (s survey) describe(ctx context.Context) []string {
	out := make([]string, len(s.nodes))
	lab.Each(s.nodes, func(i int, m *lab.Node) error {
		text := m.Name + ": its log can't be read"
		if end := s.logs[i].End; end != (etcd.Position{}) {
			text = fmt.Sprintf("%s: the last entry of its log is %s", m.Name, end)
		}
		if revision, err := etcd.StoredRevision(ctx, m, m.Etcd.DataDir); err == nil {
			text += fmt.Sprintf(", its database is at revision %d", revision)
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
		out[i] = text
		return nil
	})
	return out
}

// describeEntries lists the first and the last writes.
func describeEntries(entries []etcd.Entry) string {
	var out []string
	for _, e := range entries {
		if e.What != etcd.NoWrite {
			out = append(out, e.What)
		}
	}
	const most = 6
	if extra := len(out) - most; extra > 0 {
		out = slices.Concat(out[:most/2], []string{fmt.Sprintf("%d more", extra)}, out[len(out)-most/2:])
	}
	return strings.Join(out, ", ")
}
