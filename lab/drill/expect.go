package drill

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// StandardExpectations are asserted in every drill with load that says nothing
// else about the same term.
var StandardExpectations = []string{"lost == 0", "resurrected == 0", "linearizable", "revisions", "watch"}

// ListExpectations returns the expectations of a drill and the standard ones.
func ListExpectations(d *lab.Drill) []lab.Expect {
	out := slices.Clone(d.Expect)
	if d.Load == nil {
		return out
	}
	for _, text := range StandardExpectations {
		e, err := ParseExpect(text)
		if err != nil {
			panic(err) // a table in this file is wrong
		}
		if slices.ContainsFunc(out, func(o lab.Expect) bool { return o.Term == e.Term }) {
			continue
		}
		e.Standard = true
		out = append(out, e)
	}
	return out
}

// ListTerms returns all that a drill wants measured: its expectations, and the terms of its questions.
func ListTerms(d *lab.Drill) []lab.Expect {
	terms := slices.Clone(d.Expect)
	for s := range d.Each {
		if s.Question == nil {
			continue
		}
		terms = append(terms, s.Question.Expect...)
		if e, err := ParseTerm(s.Question.Measure); err == nil {
			terms = append(terms, e)
		}
	}
	return terms
}

var comparisons = []string{"<", "<=", "==", "!=", ">=", ">"}

// writtenComparison finds the parts of a comparison that has no spaces, or too many.
var writtenComparison = regexp.MustCompile(`^([^<>=!≤≥≠\s]+)\s*(<=|>=|==|!=|[<>≤≥≠])\s*([^<>=!].*)$`)

// ParseExpect reads one expectation.
func ParseExpect(text string) (lab.Expect, error) {
	e := lab.Expect{Text: text}
	f := strings.Fields(text)
	m := writtenComparison.FindStringSubmatch(strings.TrimSpace(text))
	loose := m != nil && !(len(f) == 3 && slices.Contains(comparisons, f[1]))
	if loose {
		f = m[1:]
		f[1] = strings.NewReplacer("≤", "<=", "≥", ">=", "≠", "!=").Replace(f[1])
		e.Text = strings.Join(f, " ")
	}
	if len(f) == 0 {
		return e, fmt.Errorf("empty expectation%s", ListChoices("", listTermNames()))
	}
	if err := readTerm(&e, f[0]); err != nil {
		return e, err
	}
	term := lab.FindTerm(e.Term)
	if term.IsGuarantee {
		if len(f) != 1 {
			return e, fmt.Errorf("%s: expected the word alone", e.Term)
		}
		return e, nil
	}
	if len(f) != 3 || !slices.Contains(comparisons, f[1]) {
		return e, fmt.Errorf("%q: expected %q, a comparison (< <= == != >= >) and a value, with spaces between", text, f[0])
	}
	e.Op = f[1]
	if m := relativeLimit.FindStringSubmatch(f[2]); m != nil {
		return e, readRelativeLimit(&e, m[1], m[2])
	}
	value, err := ParseQuantity(f[2], term.Unit.Symbol())
	e.Value = value
	if err == nil && loose && term.Unit == lab.UnitSeconds {
		e.Text = fmt.Sprintf("%s %s %s", f[0], e.Op, time.Duration(math.Round(value*1e9)))
	}
	return e, err
}

// relativeLimit finds the factor and the period in a limit such as "2x before".
var relativeLimit = regexp.MustCompile(`^([0-9.,]+)\s*(?:[xX×*]|times)(?:\s+(\S+))?$`)

func readRelativeLimit(e *lab.Expect, factor, period string) (err error) {
	e.Reference = period
	e.Factor, err = parseFinite(factor)
	switch {
	case err != nil:
		return err
	case period == "":
		return fmt.Errorf("%s: expected the name of a period after the factor, such as %sx before", e.Text, factor)
	case e.Factor <= 0:
		return fmt.Errorf("%s: expected a factor above 0", e.Text)
	case e.Op == "==" || e.Op == "!=":
		return fmt.Errorf("%s: expected <, <=, >= or >, because two periods never measure exactly the same", e.Text)
	case !lab.FindTerm(e.Term).HasPeriods():
		return fmt.Errorf("%s: %s is only measured for the whole run, so expected a fixed limit", e.Text, e.Term)
	}
	return nil
}

// ParseTerm reads a term of an expectation without a comparison, such as outage.first.
func ParseTerm(text string) (lab.Expect, error) {
	e := lab.Expect{Text: text}
	return e, readTerm(&e, text)
}

// readTerm reads what an expectation begins with.
func readTerm(e *lab.Expect, text string) error {
	e.Term, e.Arg, _ = strings.Cut(text, ".")
	term := lab.FindTerm(e.Term)
	switch {
	case term.Name == "":
		return fmt.Errorf("unknown expectation %q%s", e.Term, ListChoices(e.Term, listTermNames()))
	case term.Argument == "" && !term.HasPeriods() && e.Arg != "":
		return fmt.Errorf("%s: expected nothing after a dot, got %q", e.Term, e.Arg)
	case term.Argument == lab.TakesPercentile && e.Quantile() == 0:
		return fmt.Errorf("%s: expected %s.p50, .p99, .p99.9, another percentile or .max. A name comes last: %[2]s.p99.NAME", text, e.Term)
	case term.Argument == lab.TakesProbe && e.Arg == "":
		return fmt.Errorf("%s: expected %[1]s.NAME with the name of a probe", e.Term)
	}
	return nil
}

func listTermNames() (names []string) {
	for _, term := range lab.ListTerms() {
		names = append(names, term.Name)
	}
	slices.Sort(names)
	return names
}

// FindQuantity returns what an expectation is about in a drill, which may be nil.
func FindQuantity(d *lab.Drill, e lab.Expect) lab.Quantity {
	if d == nil {
		return e.Quantity(nil)
	}
	return e.Quantity(slices.Collect(maps.Keys(d.Probes)))
}

// ListChoices is what SuggestWord says, or all the words if none is near.
func ListChoices(word string, words []string) string {
	if near := SuggestWord(word, words); near != "" {
		return near
	}
	return ": expected one of " + strings.Join(words, ", ")
}

// SuggestWord is ` (did you mean "x"?)` when one of the words is near, or means the same.
func SuggestWord(word string, words []string) string {
	at := cmp.Or(findSynonym(word, words), FindNearest(word, words))
	if at == "" {
		for _, w := range words {
			if len(word) > 2 && (strings.Contains(w, word) || strings.Contains(word, w)) {
				at = w
				break
			}
		}
	}
	if at == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean %q?)", at)
}

// FindNearest finds the word of which another one may be a misspelling; empty if there is none.
func FindNearest(word string, words []string) string {
	best, at := 3, ""
	for _, w := range words {
		if d := countEdits(strings.ToLower(word), w); d < best && d < min(len(word), len(w)) {
			best, at = d, w
		}
	}
	return at
}

// countEdits is the number of letters to change, add, drop or swap.
func countEdits(a, b string) int {
	prev2, prev, cur := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range prev {
		prev[j] = j
	}
	for i := 1; i <= len(a); i++ {
		cur[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			cur[j] = min(prev[j]+1, cur[j-1]+1, prev[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				cur[j] = min(cur[j], prev2[j-2]+1)
			}
		}
		prev2, prev, cur = prev, cur, prev2
	}
	return prev[len(b)]
}
