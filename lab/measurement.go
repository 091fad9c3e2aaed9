package lab

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Quantity names what is measured: latency.p99.disk has a term, a percentile and a period.
type Quantity struct {
	Term       string `json:"term"`
	Percentile string `json:"percentile,omitempty"` // It is "p99", "max" or the like.
	Of         string `json:"of,omitempty"`         // It names a probe or an application.
	Period     string `json:"period,omitempty"`     // It is empty for the whole run.
}

// Name returns the quantity as it is written in `expect`.
func (q Quantity) Name() string {
	parts := []string{q.Term, q.Percentile, q.Of, q.Period}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ".")
}

// Title returns the quantity in words.
func (q Quantity) Title() string {
	term := FindTerm(q.Term)
	subject := q.Percentile + q.Of
	switch {
	case q.Period == string(PeriodBefore):
		return strings.TrimSpace(term.PeriodTitle+" "+subject) + " before"
	case q.Period != "":
		return strings.TrimSpace(term.PeriodTitle+" "+subject) + " during " + q.Period
	case q.Percentile != "":
		return term.Title + ", " + q.Percentile
	case q.Of != "" && term.Argument == TakesApp:
		return term.Title + " of " + q.Of
	}
	return strings.TrimSpace(term.Title + " " + q.Of)
}

// Quantile returns 0.999 for p99.9, and 1 for max. It returns 0 without a valid percentile.
func (q Quantity) Quantile() float64 {
	if q.Percentile == "max" {
		return 1
	}
	quantile, err := strconv.ParseFloat(strings.TrimPrefix(q.Percentile, "p")+"e-2", 64)
	if err != nil || quantile > 1 {
		return 0
	}
	return quantile
}

// FewestSamples is how many requests any percentile or share needs.
const FewestSamples = 10

// CountNeededSamples returns how many samples bound a quantile: 100 for p99, and just one for the maximum.
func CountNeededSamples(quantile float64) int {
	if quantile == 1 {
		return 1
	}
	const roundingError = 1e-6
	tail := min(quantile, 1-quantile)
	return max(FewestSamples, int(math.Ceil(min(1/tail, math.MaxInt32)-roundingError)))
}

// Measurement is what a run shows about a quantity: the true value lies between AtLeast and AtMost.
// What was not observed widens that range.
type Measurement struct {
	Quantity
	// Round counts from 1 in a period that occurred several times. It is 0 for all rounds together.
	Round   int      `json:"round,omitempty"`
	Unit    Unit     `json:"unit"`
	AtLeast float64  `json:"at_least"`
	AtMost  *float64 `json:"at_most"` // It is nil if no upper bound is known.
	// Samples counts the requests, events, scrapes or gaps that the figure is computed from.
	Samples int `json:"samples,omitempty"`
	// Estimate is what the samples show if they are too few to bound the figure, and otherwise nil.
	Estimate *float64 `json:"estimate,omitempty"`
	// Resolution is the largest AtMost that still meets a limit of 0, because no run can prove less.
	Resolution float64 `json:"resolution,omitempty"`
	// IsEndless says that a time never came to its end, so that it exceeds every limit.
	IsEndless bool `json:"endless,omitempty"`
	// Unknown says why there is no figure at all.
	Unknown string `json:"unknown,omitempty"`
	// Doubt says why the range is wide, and what would narrow it.
	Doubt string `json:"doubt,omitempty"`
	// Text is the figure with its evidence, for people. No program should read it.
	Text string `json:"text"`
	// IsExpected says that the drill file names the quantity.
	IsExpected bool `json:"expected,omitempty"`
}

// Bounds returns the range, with infinity for a bound that is not known.
func (m Measurement) Bounds() (low, high float64) {
	switch {
	case m.Unknown != "":
		return 0, math.Inf(1)
	case m.IsEndless:
		return math.Inf(1), math.Inf(1)
	case m.AtMost == nil:
		return m.AtLeast, math.Inf(1)
	}
	return m.AtLeast, *m.AtMost
}

// IsNone tells whether nothing was seen, and nothing can have been missed that is larger than the resolution.
func (m Measurement) IsNone() bool {
	low, high := m.Bounds()
	return low == 0 && high <= m.Resolution
}

// Length returns the range of a time, or nil if it is unknown.
func (m Measurement) Length() *OutageLength {
	if m.Unknown != "" {
		return nil
	}
	return &OutageLength{AtLeast: m.AtLeast, AtMost: m.AtMost}
}

// Range returns the bounds for people: "1.48s", "under 30ms", "over 2.10s", "1 to 3".
func (m Measurement) Range() string {
	low, high := m.Bounds()
	switch {
	case m.Unknown != "":
		return "not measured"
	case m.Unit == UnitSeconds && high > 0:
		return m.Length().String()
	case m.AtMost == nil:
		return "at least " + m.Unit.Format(m.AtLeast)
	case m.IsNone() || m.Unit.Format(low) == m.Unit.Format(high):
		return m.Unit.Format(low)
	}
	return m.Unit.Format(low) + " to " + m.Unit.Format(high)
}

// Format writes a value of the unit for people.
func (u Unit) Format(v float64) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return "?"
	}
	switch u {
	case UnitSeconds:
		return FormatSeconds(v, "")
	case UnitShare:
		return FormatShare(v)
	case UnitBytes:
		return Bytes(v).Rounded()
	case UnitPerSecond:
		if v < 100 {
			return fmt.Sprintf("%.3g/s", v)
		}
		return FormatCount(int(math.Round(v))) + "/s"
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}

// FormatShare writes a share from 0 to 1 as a percentage. Only none is 0%, and only all is 100%.
func FormatShare(share float64) string {
	if share > 0 && share < 0.01 {
		return "<1%"
	}
	if share > 0.99 && share < 1 {
		return ">99%"
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}

// Measurement returns that of all rounds of a quantity. It is unknown if the report has none.
func (r *Report) Measurement(q Quantity) Measurement {
	for _, m := range r.Measurements {
		if m.Quantity == q && m.Round == 0 {
			return m
		}
	}
	return Measurement{Quantity: q, Unit: FindTerm(q.Term).Unit, Unknown: "not measured", Text: "not measured"}
}

// percentileArg matches a percentile, and the name that may follow it.
var percentileArg = regexp.MustCompile(`^((?i:max|p[0-9]+(?:\.[0-9]+)?))(?:\.(.+))?$`)

// Quantity returns what an expectation is about. probes are the names of the drill's own.
func (e Expect) Quantity(probes []string) Quantity {
	q := Quantity{Term: e.Term, Period: e.Arg}
	first, rest, _ := strings.Cut(e.Arg, ".")
	if e.Term == "outage" && slices.Contains(probes, first) {
		q.Term = "probe-outage"
	}
	switch FindTerm(q.Term).Argument {
	case TakesPercentile:
		if m := percentileArg.FindStringSubmatch(e.Arg); m != nil {
			q.Percentile, q.Period = strings.ToLower(m[1]), m[2]
		}
	case TakesProbe:
		q.Of, q.Period = first, rest
	case TakesApp:
		q.Of, q.Period = e.Arg, ""
	}
	return q
}

// Quantile returns 0.999 for latency.p99.9, and 1 for latency.max. It returns 0 if the term has no valid percentile.
func (e Expect) Quantile() float64 { return e.Quantity(nil).Quantile() }

// Period returns the name that follows the term and its percentile. It is empty for the whole run.
func (e Expect) Period() string {
	if q := e.Quantity(nil); q.Percentile != "" {
		return q.Period
	}
	return e.Arg
}

// Judge is the one place where a measurement meets a limit. It passes only if the whole range meets the limit, and fails
// only if no part does. reference is the measurement of the period that a limit such as "2x before" names.
func (e Expect) Judge(m, reference Measurement) Verdict {
	limitLow, limitHigh := e.Value, e.Value
	if e.Reference != "" {
		if reference.Unknown != "" {
			return Error
		}
		limitLow, limitHigh = reference.Bounds()
		limitLow, limitHigh = e.Factor*limitLow, e.Factor*limitHigh
	}
	if m.Unknown != "" {
		return Error
	}
	low, high := m.Bounds()
	areBothNone := e.Reference != "" && reference.IsNone() && m.IsNone()
	if areBothNone && (e.Op == "<=" || e.Op == ">=") {
		return Pass
	}
	if limitHigh == 0 && m.IsNone() {
		high = 0
	}

	meets := func(value, limit float64) bool {
		if e.Op == "" { // A guarantee allows no violation.
			return value == 0
		}
		return Expect{Op: e.Op, Value: limit}.Met(value)
	}
	isEquality := e.Op == "==" || e.Op == "!="
	hasLimitInside := low < limitLow && limitHigh < high
	switch {
	case meets(low, limitHigh) != meets(high, limitLow), isEquality && hasLimitInside:
		return Inconclusive
	case meets(low, limitHigh):
		return Pass
	}
	return Fail
}
