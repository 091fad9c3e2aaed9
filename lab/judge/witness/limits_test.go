package witness

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// limit is an expectation of which the witness knows whether it was met.
type limit struct {
	figure figure
	op     string
	value  float64
	isMet  bool
}

// figure is something that a drill can expect, such as latency.p99.fault-1.
type figure struct {
	name string
	meter
	bounds
}

// relative is the unit of a figure that is divided by its value before the first fault.
const relative = "x before"

func (l limit) String() string {
	return fmt.Sprintf("%s %s %s%s", l.figure.name, l.op, strconv.FormatFloat(l.value, 'f', -1, 64), l.figure.unit)
}

// encode returns the limit as a record has it.
func (l limit) encode() map[string]any {
	term, arg, _ := strings.Cut(l.figure.name, ".")
	encoded := map[string]any{"text": l.String(), "term": term, "arg": arg, "op": l.op, "value": l.value}
	switch l.figure.unit {
	case "%":
		encoded["value"] = l.value / 100
	case relative:
		encoded["value"], encoded["factor"], encoded["reference"] = 0, l.value, "before"
	}
	return encoded
}

// isFalse tells whether a verdict contradicts the witness. One that decides nothing never does.
func (l limit) isFalse(verdict string) bool {
	return verdict == "pass" && !l.isMet || verdict == "fail" && l.isMet
}

// listLimits sets a limit that was met and one that was broken at each bound that the witness knows.
func (f figure) listLimits() (limits []limit) {
	low, high := math.Floor(f.low*1000)/1000, math.Ceil(f.high*1000)/1000
	if f.unit == "" {
		low, high = math.Ceil(f.low), math.Floor(f.high)
	}
	if low > 0 {
		limits = append(limits, limit{f, "<", low, false}, limit{f, ">=", low, true})
	}
	if low > 0 && f.unit != relative {
		limits = append(limits, limit{f, "==", 0, false})
	}
	if !math.IsInf(high, 1) {
		limits = append(limits, limit{f, ">", high, false}, limit{f, "<=", high, true})
	}
	return limits
}

// listFigures returns all that the witness has measured and the binary lets a drill expect.
func (e evidence) listFigures(t *testing.T, c *catalogue) (figures []figure) {
	meters := listMeters()
	for _, term := range c.terms {
		m := meters[term]
		if m.measure != nil {
			figures = append(figures, e.measurePeriods(t, c, term, m)...)
		}
		if m.quantile == nil {
			continue
		}
		for i, percentile := range []string{".p50", ".p99", ".max"} {
			m.measure = func(e evidence, p period) bounds { return m.quantile(e, p, []float64{0.5, 0.99, 1}[i]) }
			figures = append(figures, e.measurePeriods(t, c, term+percentile, m)...)
		}
	}
	return figures
}

// measurePeriods returns a figure for the whole run, and if the binary has those, for each period and relative to the time before.
func (e evidence) measurePeriods(t *testing.T, c *catalogue, name string, m meter) []figure {
	periods := e.listPeriods()
	figures := []figure{{name, m, m.measure(e, periods[0])}}
	if !c.acceptsLimit(t, name+".fault-1 < 1"+m.unit) {
		return figures
	}
	for _, p := range periods[1:] {
		figures = append(figures, figure{name + "." + p.name, m, m.measure(e, p)})
	}
	before := figures[1]
	if m.quantile == nil && m.unit != "/s" || !c.acceptsLimit(t, name+".fault-1 < 2"+relative) {
		return figures
	}
	for _, f := range figures[2:] {
		ratio := bounds{f.low / before.high, math.Inf(1)}
		if before.low > 0 {
			ratio.high = f.high / before.low
		}
		figures = append(figures, figure{f.name, meter{unit: relative}, ratio})
	}
	return figures
}

// tally counts the limits of a seed.
type tally struct{ all, decided, wrong int }

// checkVerdicts lets the binary judge the run again, with the witness's limits.
func checkVerdicts(t *testing.T, c *catalogue, r *run, e evidence) (n tally) {
	var limits []limit
	for _, f := range e.listFigures(t, c) {
		limits = append(limits, f.listLimits()...)
	}
	results := r.judgeAgain(t, limits).Expect
	var named []string
	for _, l := range limits {
		i := slices.IndexFunc(results, func(r result) bool { return r.Text == l.String() })
		if i < 0 {
			t.Fatalf("the report has no verdict for %s", l)
		}
		got := results[i]
		isDecided := got.Verdict == "pass" || got.Verdict == "fail"
		n.all++
		if isDecided {
			n.decided++
		}
		if l.isFalse(got.Verdict) {
			n.wrong++
		}
		if (l.isFalse(got.Verdict) || !isDecided && e.mustDecide(l)) && !slices.Contains(named, l.figure.name) {
			named = append(named, l.figure.name)
			t.Error(l.describe(got))
		}
	}
	return n
}

// mustDecide keeps a judge from agreeing by deciding nothing. With a default load, it has all the evidence for these figures.
func (e evidence) mustDecide(l limit) bool {
	d := e.drill
	isSharp := d.getProbeInterval() == requestInterval && d.getBackoff() <= requestInterval && !d.hasLargeValues()
	return isSharp && slices.Contains([]string{"outage", "read-outage", "failed", "lost"}, l.figure.name)
}

// describe says "in time" about all that a machine which stalls can spoil. That lets CI repeat the seed.
func (l limit) describe(got result) string {
	truth := "broken"
	if l.isMet {
		truth = "met"
	}
	text := fmt.Sprintf("%s: `%s` was %s. The witness has %.3f to %.3f, the report has %q",
		strings.ToUpper(got.Verdict), l, truth, l.figure.low, l.figure.high, got.Measured)
	if l.figure.isExact {
		return text
	}
	return text + ": they differ in time"
}

func TestAVerdictIsFalseOnlyBeyondTheBounds(t *testing.T) {
	limits := figure{name: "outage", unit: "s", bounds: bounds{1, 2}}.listLimits()
	for seconds, wantFalse := range map[float64]int{0: 3, 0.9: 2, 1: 0, 2: 0, 2.1: 2} {
		falseOnes := 0
		for _, l := range limits {
			holds := map[string]bool{
				"<": seconds < l.value, "<=": seconds <= l.value, "==": seconds == l.value, ">=": seconds >= l.value, ">": seconds > l.value,
			}[l.op]
			if l.isFalse(map[bool]string{true: "pass", false: "fail"}[holds]) {
				falseOnes++
			}
		}
		if falseOnes != wantFalse {
			t.Errorf("a judge that measured %gs has %d false verdicts, want %d", seconds, falseOnes, wantFalse)
		}
	}
}
