package chooser

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/harm"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

// situation is how the chosen lab is. What the entries of the menu do depends on it.
type situation struct {
	read       time.Time
	name       string       // of the lab; empty: there is none
	cluster    *lab.Cluster // nil: there is none, or it can't be opened
	look       []lab.Status
	leader     lab.Status // without a name: there is none
	faults     []string   // active ones
	unfinished *operation.State
}

// readSituation asks the chosen lab how it is.
func (s *chooser) readSituation(ctx context.Context) situation {
	now := situation{name: s.lab(), cluster: s.open(ctx)}
	if now.cluster != nil {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		now.look = s.app.Parts.Look(ctx, now.cluster)
		now.leader, _ = lab.FindLeader(now.look)
		now.faults, _ = cli.ActiveFaults(now.cluster)
		now.unfinished, _ = operation.Unfinished(now.cluster)
	}
	now.read = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = now
	return now
}

// situation is the last one that was read, unless that is old or of another lab.
func (s *chooser) situation() situation {
	name, c := s.lab(), s.open(context.Background())
	s.mu.Lock()
	now := s.now
	s.mu.Unlock()
	if now.name == name && now.cluster == c && time.Since(now.read) < time.Second {
		return now
	}
	return s.readSituation(context.Background())
}

// names are those of the nodes for which is holds.
func (s situation) names(is func(lab.Status) bool) []string {
	var out []string
	for _, m := range s.look {
		if is(m) {
			out = append(out, m.Name)
		}
	}
	return out
}

func (s situation) members() []string {
	return s.names(func(m lab.Status) bool { return !m.Absent })
}

func (s situation) spares() []string { return s.names(func(m lab.Status) bool { return m.Absent }) }

func (s situation) voters() []string {
	return s.names(func(m lab.Status) bool { return !m.Absent && m.Role != "learner" })
}

// working are the voting members that answer and, if there is a leader, follow it. A member that is
// cut off from the others doesn't count.
func (s situation) working() []string {
	return s.names(func(m lab.Status) bool {
		return m.Up && !m.Absent && m.Role != "learner" && (s.leader.Name == "" || m.Leader == s.leader.ID)
	})
}

func (s situation) forecast() harm.Forecast {
	return harm.Forecast{Voters: len(s.voters()), Up: len(s.working()), Learners: len(s.members()) - len(s.voters())}
}

// findQuorumLoss names the fewest members whose loss loses the quorum now, the leader first. It is
// empty if the quorum is lost already.
func (s situation) findQuorumLoss() []string {
	working := s.working()
	n := len(working) - lab.Quorum(len(s.voters())) + 1
	if s.leader.Name == "" || n <= 0 {
		return nil
	}
	others := slices.DeleteFunc(working, func(name string) bool { return name == s.leader.Name })
	return append([]string{s.leader.Name}, others...)[:n]
}

// lines describe the lab on the top of the menu.
func (s situation) lines() []string {
	switch {
	case s.name == "":
		return []string{
			"etcdrill: practise the worst day of etcd before it comes",
			"A drill starts a real cluster, breaks it, and proves what clients lost.",
			"There is no cluster yet. The first drill starts and removes its own.",
		}
	case s.cluster == nil:
		return []string{s.name + " can't be opened", "", ""}
	}
	var members []string
	for _, m := range s.look {
		switch {
		case m.Absent:
		case m.Up || m.Role == "learner":
			members = append(members, m.Name+" "+cmp.Or(m.Role, "up"))
		default:
			members = append(members, m.Name+" DOWN")
		}
	}
	return []string{
		fmt.Sprintf("%s (%s): %s", s.cluster.ID, cli.WordsFor(s.cluster).Kind, s.forecast()),
		strings.Join(members, "   "),
		"active faults: " + cmp.Or(strings.Join(s.faults, ", "), "none"),
	}
}
