package hunt

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
)

// Summary is what a hunt has found so far.
type Summary struct {
	Etcd     string         `json:"etcd"`
	Findings []Finding      `json:"findings"`
	Runs     int            `json:"runs"`
	Judged   int            `json:"judged"`
	Unclear  map[string]int `json:"unclear"` // runs of which nothing is known, by the reason
	Seconds  float64        `json:"seconds"` // that the runs took together
	States   int            `json:"states"`
	Curve    []Point        `json:"curve"`

	KnownSeconds float64 `json:"known_seconds"` // of the runs that showed or examined known bugs
}

// Point says how many states had been reached after some time.
type Point struct {
	Seconds float64 `json:"seconds"` // that the runs took together
	Runs    int     `json:"runs"`
	States  int     `json:"states"`
}

// Finding is something that etcd must not do.
type Finding struct {
	Sign string `json:"sign"`
	// Seen is in how many of Runs repetitions of the drill it was seen again. If it was not, it is not
	// confirmed.
	Seen    int    `json:"seen"`
	Runs    int    `json:"runs"`
	Drill   string `json:"drill"` // text of the smallest drill that shows it
	Seed    string `json:"seed"`
	RunSeed uint64 `json:"run_seed"` // for etcdrill run --seed
	Steps   int    `json:"steps"`
	Settled bool   `json:"settled"` // no smaller drill shows it
	Record  string `json:"record,omitempty"`
	Reason  string `json:"reason,omitempty"` // why the run of that record failed
	// Known has the known bugs whose sign and trigger it has.
	Known string `json:"known,omitempty"`
	// Harmless says that no data and no client suffers. Such a bug is not repeated, and decides nothing.
	Harmless bool `json:"harmless,omitempty"`

	hasTwin bool // it is known, and a new finding has the same sign
}

// Verdict weighs what was found.
func (s Summary) Verdict() lab.Verdict {
	counts := func(f Finding) bool { return !f.Harmless }
	switch {
	case slices.ContainsFunc(s.Findings, func(f Finding) bool { return counts(f) && f.Confirmed() }):
		return lab.Fail
	case slices.ContainsFunc(s.Findings, counts) || s.Judged == 0:
		return lab.Inconclusive
	}
	return lab.Pass
}

// Reason is why nothing is known of some runs.
type Reason struct {
	Why  string
	Runs int
}

// ListReasons lists why runs said nothing, the most frequent reason first.
func (s Summary) ListReasons() []Reason {
	var out []Reason
	for why, runs := range s.Unclear {
		out = append(out, Reason{why, runs})
	}
	slices.SortFunc(out, func(a, b Reason) int { return cmp.Or(b.Runs-a.Runs, strings.Compare(a.Why, b.Why)) })
	return out
}

// Confirmed tells whether it was seen again.
func (f Finding) Confirmed() bool { return f.Seen > 0 }

// digits are replaced in reasons, so that equal ones are counted together.
var digits = regexp.MustCompile(`[0-9][0-9a-f.]*`)

func (s *Summary) add(r *Result, states int) {
	s.Runs++
	s.Seconds += r.Seconds
	if r.Unclear == "" {
		s.Judged++
	} else {
		why := digits.ReplaceAllString(r.Unclear, "#")
		s.Unclear[why[:min(len(why), 200)]]++
	}
	if len(s.Curve) == 0 || states > s.States {
		s.Curve = append(s.Curve, Point{s.Seconds, s.Runs, states})
	}
	s.States = states
}

// Summary tells what was found, new findings first.
func (h *Hunt) Summary() Summary {
	s := h.summary
	s.Findings = []Finding{}
	s.Curve = append(slices.Clone(s.Curve), Point{s.Seconds, s.Runs, s.States})
	for _, f := range h.findings {
		h.shrink(f) // takes what the last results have shown
		out := Finding{Sign: f.sign, Drill: f.now, Seed: f.seed, Settled: f.ended, Record: f.record, Reason: f.reason}
		if out.Seen, out.Runs = h.odds(f.now, f.sign); out.Seen == 0 { // a smaller drill was run once
			out.Seen, out.Runs = h.odds(f.first, f.sign)
		}
		d, _ := readFile(f.now) // no steps if it can't be read
		out.Steps = len(stepsOf(d, "steps"))
		out.Known = strings.Join(f.known, " or ")
		out.Harmless = f.sign == harmlessSign
		out.hasTwin = f.known != nil && slices.ContainsFunc(h.findings, func(other *finding) bool { return other != f && other.sign == f.sign })
		if seed, err := ParseSeed(f.seed); err == nil {
			out.RunSeed = seed.Start
		}
		s.Findings = append(s.Findings, out)
	}
	weight := func(f Finding) int {
		switch {
		case f.Harmless:
			return 3
		case f.Known != "":
			return 2
		case !f.Confirmed():
			return 1
		}
		return 0
	}
	slices.SortStableFunc(s.Findings, func(a, b Finding) int { return cmp.Compare(weight(a), weight(b)) })
	return s
}

// Name is the finding as a name of files and drills.
func (f Finding) Name() string {
	name := strings.Trim(notName.ReplaceAllString(strings.ToLower(f.Sign), "-"), "-")
	if f.hasTwin {
		return name + "-known"
	}
	return name
}

var notName = regexp.MustCompile(`[^a-z0-9]+`)

// File is the smallest drill that shows the finding, with what is known of it.
func (f Finding) File(etcd string) string {
	d, err := readFile(f.Drill)
	if err != nil {
		return f.Drill
	}
	why := fmt.Sprintf("etcdrill hunt found this in etcd %s. ", etcd)
	if f.Confirmed() {
		why += fmt.Sprintf("It was seen in %d of %d runs.", f.Seen, f.Runs)
	} else {
		why += fmt.Sprintf("It was seen once, and not again in %s.", lab.Counted(f.Runs, "run"))
	}
	if f.Known != "" {
		why += " It looks like " + f.Known + "."
	}
	d = with(with(d, "name", f.Name()), "title", "Finding: "+f.Sign)
	i := slices.IndexFunc(d, func(i yaml.MapItem) bool { return i.Key == "title" })
	return writeFile(slices.Insert(d, i+1, yaml.MapItem{Key: "why", Value: why}))
}
