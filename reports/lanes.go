package reports

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// period is what is known of a member, or of what is beside etcd, during a while.
type period struct {
	From, To float64
	State    string // leader, follower, learner, none, down, paused, …
	Detail   string // why it is not ready, or the node that holds a lease
	Term     uint64
}

// Up tells whether the member answered.
func (s period) Up() bool {
	switch s.State {
	case "leader", "follower", "learner", "no leader":
		return true
	}
	return false
}

// Text is the state in words: the holder of a lease, or "not ready: etcd".
func (w period) Text() string {
	if w.State == held {
		return w.Detail
	}
	return w.State + describeReason(w.Detail)
}

// lane is one member, another process or a lease over the run.
type lane struct {
	Name    string // of the node
	Program string
	Label   string // stands before the name of an application, or of a probe's target
	Periods []period
}

// lanes follows every member through the journal. A member that does not
// answer is called by what was done to it, where that is known.
func (s *saved) lanes() []lane {
	seen := judge.ReadRoles(s.Events).Members
	for _, m := range s.Report.Members {
		if m.Name != "" && seen[m.Name] == nil {
			seen[m.Name] = []judge.RoleChange{}
		}
	}
	end := s.labEnd()
	var out []lane
	for _, n := range slices.Sorted(maps.Keys(seen)) {
		l := lane{Name: n, Program: lab.ProgramEtcd}
		for i, k := range seen[n] {
			to := end
			if i+1 < len(seen[n]) {
				to = seen[n][i+1].T
			}
			if to <= k.T {
				continue
			}
			s.sit(&l, period{From: k.T, To: to, State: state(k.Status), Term: k.Term})
		}
		out = append(out, l)
	}
	return out
}

// The states of leases.
const (
	held       = "held"
	notRenewed = "not renewed"
	noHolder   = "no holder"
	notRead    = "not readable"
)

// laneWords are the programs beside etcd in the order of their lanes, with the words
// before the names of their nodes.
var laneWords = [][2]string{{lab.ProgramAPIServer, "API"}, {lab.ProgramControllers, "controllers"}, {lab.ProgramScheduler, "scheduler"},
	{lab.ProgramHAProxy, ""}, {lab.ProgramNginx, ""}, {lab.ProgramEnvoy, ""}, {lab.ProgramKubelet, "kubelet"}}

func findLaneWord(program string) int {
	return slices.IndexFunc(laneWords, func(w [2]string) bool { return w[0] == program })
}

// Word stands before the name of the node.
func (l lane) Word() string {
	if i := findLaneWord(l.Program); i >= 0 {
		return laneWords[i][1]
	}
	return l.Label
}

// String names the lane for people: that of a member by its node alone.
func (l lane) String() string { return strings.TrimSpace(l.Word() + " " + oneLine(l.Name)) }

// kubeLanes follows what is beside etcd through the journal. The lane of a lease has no
// node: its periods name the holder.
func (s *saved) kubeLanes() []lane {
	var out []lane
	for _, e := range s.Events {
		l, w := lane{Name: e.Host, Program: e.Process}, period{From: e.T - e.Seconds, To: e.T, State: e.Text, Detail: oneLine(e.Error)}
		switch e.Kind {
		case lab.EventLease:
			l, w.State, w.Detail = lane{Program: e.Name}, leaseState(e), e.Host
		case lab.EventProcess:
		default:
			continue
		}
		i := slices.IndexFunc(out, func(o lane) bool { return o.Name == l.Name && o.Program == l.Program })
		if i < 0 {
			i = len(out)
			out = append(out, l)
		}
		if n := len(out[i].Periods); n > 0 { // a state lasts until the next one, which may be found out late
			last := &out[i].Periods[n-1]
			w.From = max(w.From, last.To)
			last.To = w.From
		}
		out[i].Periods = append(out[i].Periods, w)
	}
	end := s.labEnd()
	for i := range out {
		seen := out[i].Periods
		seen[len(seen)-1].To, out[i].Periods = end, nil
		for _, w := range seen {
			if w.To > w.From {
				s.sit(&out[i], w)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b lane) int {
		return cmp.Or(cmp.Compare(findLaneWord(a.Program), findLaneWord(b.Program)), cmp.Compare(a.Name, b.Name))
	})
	return out
}

// leaseState names the state of a lease.
func leaseState(e lab.Event) string {
	switch {
	case e.Text == lab.StateReady:
		return held
	case e.Text == lab.StateSilent:
		return notRead
	case e.Host == "":
		return noHolder
	}
	return notRenewed
}

// labEnd is when the lab was taken down.
func (s *saved) labEnd() float64 {
	for _, e := range s.Events {
		if e.Kind == lab.EventPhase && e.Text == "down" {
			return e.T
		}
	}
	return s.End
}

// sit adds a while to a lane. Silence is named after the faults in force, and
// split where one of them begins.
func (s *saved) sit(l *lane, w period) {
	if w.State != "no answer" {
		l.join(w)
		return
	}
	cuts := []float64{w.To}
	for _, f := range s.Report.Faults {
		if concerns(f, l) && f.Start > w.From && f.Start < w.To {
			cuts = append(cuts, f.Start)
		}
	}
	slices.Sort(cuts)
	for _, to := range cuts {
		w.State, w.Detail, w.To, w.Term = s.silence(l, w.From, to), "", to, 0
		l.join(w)
		w.From = to
	}
}

// briefReason is how long a reason, in seconds, may last that is left out if another one
// follows. An API server that starts has many.
const briefReason = 1.0

func (l *lane) join(w period) {
	if n := len(l.Periods); n > 0 {
		last := &l.Periods[n-1]
		if w.State == lab.StateNotReady && last.State == w.State && last.To-last.From < briefReason {
			last.Detail = w.Detail
		}
		if last.State == w.State && last.Detail == w.Detail && last.Term == w.Term && last.To == w.From {
			last.To = w.To
			return
		}
	}
	l.Periods = append(l.Periods, w)
}

// concerns tells whether a fault is about the process of a lane.
func concerns(f lab.FaultReport, l *lane) bool {
	return slices.Contains(f.Targets, l.Name) && (f.Process == "" || f.Process == l.Program)
}

// silence names why a process does not answer: by the youngest fault that was
// in force on it.
func (s *saved) silence(l *lane, from, to float64) string {
	word, start := "no answer", -1.0
	for _, f := range s.Report.Faults {
		until := s.End
		if f.Healed != nil {
			until = *f.Healed
		}
		if !concerns(f, l) || f.Start >= to || until < from || f.Start < start {
			continue
		}
		start = f.Start
		switch f.Kind {
		case "pause":
			word = "paused"
		case "crash":
			word = "crashed"
		case "stop":
			word = "stopped"
		case "wipe":
			word = "lost"
		case "cut":
			word = "cut off"
		default:
			word = "no answer"
		}
	}
	return word
}

// state is a member's role in one word.
func state(st lab.Status) string {
	switch {
	case st.Absent:
		return "no member"
	case !st.Up:
		return "no answer"
	case st.Role == "" || st.Role == "none":
		return "no leader"
	}
	return st.Role
}

// leaders lists the leaders of the run, in order.
func (s *saved) leaders() []judge.Leadership { return judge.ReadRoles(s.Events).Leaders }

// describeLeader leaves out what is not known.
func describeLeader(l judge.Leadership) string {
	who := cmp.Or(l.Member, "an unknown member")
	if l.Term == 0 {
		return who + " leads"
	}
	return fmt.Sprintf("%s leads, term %d", who, l.Term)
}
