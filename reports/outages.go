package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// faultOutage is what a fault cost the clients, or etcd.
type faultOutage struct {
	Name, What    string
	Of            string            // as in lab.Outage
	Writes, Reads *lab.OutageLength // longest time without them; nil = not measured
	Limit         string            // of the time without writes, as the drill sets it; "" = none
}

// System names what the outage is of, where that is not etcd alone.
func (o faultOutage) System() string { return systemName(o.Of) }

func systemName(of string) string {
	if of == lab.OfKubernetes {
		return "Kubernetes"
	}
	return of
}

// systems lists what the outages of a run are of, first that which the clients saw.
func systems(r *lab.Report) []string {
	if r.EtcdOutage == nil {
		return []string{""}
	}
	return []string{lab.OfKubernetes, lab.OfEtcd}
}

// faultOutages lists the faults of a run, each once, in order, with a row for each
// system. The named steps are among them.
func faultOutages(r *lab.Report) []faultOutage {
	var out []faultOutage
	faults := slices.DeleteFunc(slices.Clone(r.Faults), func(f lab.FaultReport) bool { return f.Reset })
	for _, f := range faults {
		name := oneLine(f.Name)
		if slices.ContainsFunc(out, func(o faultOutage) bool { return o.Name == name }) {
			continue // in a repeat it is injected several times
		}
		for _, of := range systems(r) {
			row := faultOutage{Name: name, What: describeFault(f, " "), Of: of,
				Writes: lab.FindLongest(faults, f.Name, "write", of), Reads: lab.FindLongest(faults, f.Name, "read", of)}
			if of != lab.OfEtcd {
				row.Limit = findOutageLimit(r, f.Name)
			}
			out = append(out, row)
		}
	}
	out = append(out, stepOutages(r)...)
	starts := map[string]float64{}
	for _, p := range r.Periods {
		starts[oneLine(p.Name)] = p.Start
	}
	slices.SortStableFunc(out, func(a, b faultOutage) int { return cmp.Compare(starts[a.Name], starts[b.Name]) })
	return out
}

// stepOutages has a row for each named step.
func stepOutages(r *lab.Report) (rows []faultOutage) {
	for _, p := range r.Periods {
		i := slices.IndexFunc(r.Steps, func(s lab.StepReport) bool { return s.As == p.Name })
		if p.Kind == lab.PeriodStep && i >= 0 {
			rows = append(rows, faultOutage{Name: oneLine(p.Name), What: title(r.Steps[i].Kind, r.Steps[i].Name, ""), Of: systems(r)[0],
				Writes: p.NoWrites, Reads: p.NoReads, Limit: findOutageLimit(r, p.Name)})
		}
	}
	return rows
}

// nameFirstColumn returns the heading above the names in the table of outages.
func nameFirstColumn(r *lab.Report) string {
	if len(stepOutages(r)) > 0 {
		return "During"
	}
	return "Fault"
}

func findOutageLimit(r *lab.Report, name string) (limit string) {
	for _, e := range r.Expect {
		if rest, ok := strings.CutPrefix(e.Text, "outage."+name+" <"); ok {
			limit = strings.TrimLeft(rest, "= ")
		}
	}
	return limit
}

// describeFault is a fault in a few words, such as "crash of m1". gap stands between its
// kind and what it is about.
func describeFault(f lab.FaultReport, gap string) string {
	on := strings.Join(f.Targets, ", ")
	if f.Process != "" && f.Process != lab.ProgramEtcd {
		on = f.Process + " of " + on
	}
	if on == "" {
		return oneLine(f.Kind)
	}
	return oneLine(f.Kind + gap + on)
}

// faultRow is a fault in the summary of the page.
type faultRow struct {
	faultOutage
	Start  float64
	Leader float64 // seconds until another member led; 0 = that did not happen
	Wanted string  // the step that checks for the outage, if it was intended
	Share  float64 // of the limit that was used, in percent

	Total *lab.OutageLength // of the times without writes; nil unless there were several
}

// settle is how long after the healing of a fault, in seconds, an election is
// still due to it.
const settle = 1.0

func (p *page) faultRows() []faultRow {
	var out []faultRow
	lanes, leaders := p.lanes(), p.leaders()
	for _, o := range faultOutages(p.Report) {
		row := faultRow{faultOutage: o, Start: -1}
		outages := slices.DeleteFunc(slices.Clone(p.Report.Outages), func(x lab.Outage) bool {
			return x.Kind != "write" || x.Of != o.Of || oneLine(x.During+x.After) != o.Name
		})
		if total, gaps := lab.SumWriteOutages(outages, o.Writes); gaps > 1 {
			row.Total = total
		}
		for _, f := range p.Report.Faults {
			if oneLine(f.Name) != o.Name || f.Reset {
				continue
			}
			if row.Start < 0 {
				row.Start = f.Start
			}
			end := p.End
			if f.Healed != nil {
				end = *f.Healed + settle
			}
			// As with outages, what follows a newer fault counts for that one.
			if i := slices.IndexFunc(p.Report.Faults, func(newer lab.FaultReport) bool { return newer.Start > f.Start+settle }); i >= 0 {
				end = min(end, p.Report.Faults[i].Start)
			}
			row.Leader = max(row.Leader, measureElection(lanes, leaders, outages, f.Start, end))
		}
		for _, step := range p.Report.Periods {
			if step.Kind == lab.PeriodStep && step.Name == o.Name {
				row.Start = step.Start
				row.Leader = measureElection(lanes, leaders, nil, step.Start, step.End)
			}
		}
		if limit, err := time.ParseDuration(row.Limit); err == nil && limit > 0 && row.Writes != nil {
			row.Share = min(100, row.Writes.AtLeast/limit.Seconds()*100)
		}
		if row.Limit == "" && row.Of != lab.OfEtcd {
			row.Wanted = p.wantedOutage(o.Name)
		}
		out = append(out, row)
	}
	return out
}

// measureElection says how long after the start of a fault a new leader had taken over; 0 if none had by the end.
// A member that is stopped hands its leadership over, also when the quorum goes with it. So a leader that was
// gone before writes came back doesn't count.
func measureElection(lanes []lane, leaders []judge.Leadership, outages []lab.Outage, start, end float64) float64 {
	var longest lab.Outage
	for _, o := range outages {
		if o.End > start && o.Start < end && o.Duration > longest.Duration {
			longest = o
		}
	}
	for i, leader := range leaders {
		isNew := i > 0 && leader.T > start && leader.T <= end
		if isNew && findEndOfOffice(lanes, leaders[i:])+settle >= longest.End {
			return leader.T - start
		}
	}
	return 0
}

// describeTotalOutage is empty if no write outage was seen.
func describeTotalOutage(r *lab.Report) string {
	total, gaps := lab.SumWriteOutages(r.Outages, r.NoWrites)
	switch gaps {
	case 0:
		return ""
	case 1:
		return total.String() + " in total, in one gap"
	}
	return fmt.Sprintf("%s in total; the longest of %s was %s", total, lab.Counted(gaps, "gap"), r.NoWrites)
}

// wantedOutage names the step that passed because writes were refused while a
// fault was active.
func (p *page) wantedOutage(fault string) string {
	for _, o := range p.Report.Outages {
		if o.Kind != "write" || o.Of == lab.OfEtcd || oneLine(o.During) != fault {
			continue
		}
		for _, s := range p.Report.Steps {
			if s.Kind != "check" || s.Name != "writes" && s.Name != "api" || s.Verdict != lab.Pass || s.Start < o.Start || s.Start > o.End {
				continue
			}
			step := p.drill().FindStep(s.Line, s.Kind, s.Name)
			if step != nil && (drill.FindValue(step.Args, "refused") == "true" || drill.FindValue(step.Args, "accepted") == "false") {
				return fmt.Sprintf("step %s", oneLine(s.Index))
			}
		}
	}
	return ""
}

// outageRow is the outages of a kind on the timeline.
type outageRow struct {
	Kind string
	Of   string // as in lab.Outage
	Bars []lab.Outage
	Long *lab.OutageLength // the longest

	Limits []limit
}

// What names what is missing: "writes", or "etcd writes" where there is more than etcd.
func (r outageRow) What() string {
	switch r.Of {
	case lab.OfKubernetes:
		return "API " + r.Kind + "s"
	case lab.OfEtcd:
		return "etcd " + r.Kind + "s"
	}
	return r.Kind + "s"
}

func (t *timeline) outages(s *saved, show room, cut *[]string) {
	for _, of := range systems(s.Report) {
		for _, kind := range []string{"write", "read"} {
			row := outageRow{Kind: kind, Of: of, Long: *s.Report.Of(kind, of)}
			for _, o := range s.Report.Outages {
				if o.Kind == kind && o.Of == of {
					row.Bars = append(row.Bars, o)
				}
			}
			if n := len(row.Bars) - show.rows; n > 0 {
				row.Bars = chooseOutages(row.Bars, show.rows)
				*cut = append(*cut, fmt.Sprintf("%s short outages of %s are not drawn", lab.FormatCount(n), row.What()))
			}
			row.Limits = s.listOutageLimits(row)
			if s.Report.NoWrites != nil || s.Report.NoReads != nil {
				t.Outages = append(t.Outages, row)
			}
		}
	}
}

// chooseOutages leaves so many outages, in their order: the longest one of each fault, which
// decides its expectations, then the longest of all.
func chooseOutages(all []lab.Outage, most int) []lab.Outage {
	if len(all) <= most {
		return all
	}
	type group struct{ kind, of, during, after string }
	seen := map[group]bool{}
	var first, rest []lab.Outage
	byLength := slices.Clone(all)
	slices.SortStableFunc(byLength, func(a, b lab.Outage) int { return cmp.Compare(b.Duration, a.Duration) })
	for _, o := range byLength {
		if g := (group{o.Kind, o.Of, o.During, o.After}); !seen[g] {
			seen[g] = true
			first = append(first, o)
		} else {
			rest = append(rest, o)
		}
	}
	out := append(first, rest...)[:most]
	slices.SortStableFunc(out, func(a, b lab.Outage) int { return cmp.Compare(a.Start, b.Start) })
	return out
}
