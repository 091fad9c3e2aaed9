package lab_test

import (
	"math"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestALimitPassesOnlyIfTheWholeRangeMeetsIt(t *testing.T) {
	between := func(low, high float64) lab.Measurement {
		return lab.Measurement{AtLeast: low, AtMost: &high, Resolution: 0.1}
	}
	open := lab.Measurement{AtLeast: 1}
	unknown := lab.Measurement{Unknown: "no load"}
	twice := lab.Expect{Op: "<", Factor: 2, Reference: "before"}
	noMore := lab.Expect{Op: "<=", Factor: 1, Reference: "before"}
	for name, c := range map[string]struct {
		limit               lab.Expect
		measured, reference lab.Measurement
		want                lab.Verdict
	}{
		"all below":               {limit: lab.Expect{Op: "<=", Value: 3}, measured: between(1, 3), want: lab.Pass},
		"partly below":            {limit: lab.Expect{Op: "<", Value: 3}, measured: between(1, 3), want: lab.Inconclusive},
		"none below":              {limit: lab.Expect{Op: "<", Value: 1}, measured: between(1, 3), want: lab.Fail},
		"all above":               {limit: lab.Expect{Op: ">=", Value: 1}, measured: open, want: lab.Pass},
		"no upper bound":          {limit: lab.Expect{Op: "<", Value: 1e9}, measured: open, want: lab.Inconclusive},
		"equal":                   {limit: lab.Expect{Op: "==", Value: 1}, measured: between(1, 1), want: lab.Pass},
		"perhaps equal":           {limit: lab.Expect{Op: "==", Value: 2}, measured: between(1, 3), want: lab.Inconclusive},
		"perhaps not":             {limit: lab.Expect{Op: "!=", Value: 2}, measured: between(1, 3), want: lab.Inconclusive},
		"none within resolution":  {limit: lab.Expect{Op: "=="}, measured: between(0, 0.1), want: lab.Pass},
		"none beyond it":          {limit: lab.Expect{Op: "=="}, measured: between(0, 0.2), want: lab.Inconclusive},
		"some within it":          {limit: lab.Expect{Op: "=="}, measured: between(0.05, 0.05), want: lab.Fail},
		"a tiny limit is not 0":   {limit: lab.Expect{Op: "<", Value: 0.01}, measured: between(0, 0.1), want: lab.Inconclusive},
		"it never ended":          {limit: lab.Expect{Op: "<", Value: 1e9}, measured: lab.Measurement{IsEndless: true}, want: lab.Fail},
		"not measured":            {limit: lab.Expect{Op: ">="}, measured: unknown, want: lab.Error},
		"a guarantee that holds":  {measured: between(0, 0), want: lab.Pass},
		"an undecided one":        {want: lab.Inconclusive},
		"a violated one":          {measured: open, want: lab.Fail},
		"below twice the lowest":  {limit: twice, measured: between(1, 3), reference: between(2, 4), want: lab.Pass},
		"below twice the highest": {limit: twice, measured: between(5, 5), reference: between(2, 4), want: lab.Inconclusive},
		"above that":              {limit: twice, measured: between(8, 9), reference: between(2, 4), want: lab.Fail},
		"none in both":            {limit: noMore, measured: between(0, 0.05), reference: between(0, 0.02), want: lab.Pass},
		"none is not less":        {limit: twice, measured: between(0, 0.05), reference: between(0, 0.02), want: lab.Inconclusive},
		"no reference":            {limit: twice, measured: between(0, 0), reference: unknown, want: lab.Error},
	} {
		if got := c.limit.Judge(c.measured, c.reference); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAQuantityIsNamedAsItIsExpected(t *testing.T) {
	for name, c := range map[string]struct{ term, arg, title string }{
		"latency.p99.9.disk":  {term: "latency", arg: "P99.9.disk", title: "Write p99.9 during disk"},
		"latency.max":         {term: "latency", arg: "max", title: "Write latency, max"},
		"outage.first":        {term: "outage", arg: "first", title: "No writes during first"},
		"probe-outage.sql":    {term: "outage", arg: "sql", title: "Longest outage of probe sql"},
		"overlap.sql.first.2": {term: "overlap", arg: "sql.first.2", title: "Overlap of probe sql during first.2"},
		"exits.web":           {term: "exits", arg: "web", title: "Exits of web"},
		"failed.before":       {term: "failed", arg: "before", title: "Failed requests before"},
	} {
		if q := (lab.Expect{Term: c.term, Arg: c.arg}).Quantity([]string{"sql"}); q.Name() != name || q.Title() != c.title {
			t.Errorf("got %s, %q; want %s, %q", q.Name(), q.Title(), name, c.title)
		}
	}
}

func TestAnyNumberCanBeFormatted(t *testing.T) {
	for n, want := range map[int]string{-123: "-123", -1234: "-1,234", 123456: "123,456", math.MinInt32: "-2,147,483,648"} {
		if got := lab.FormatCount(n); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for _, term := range lab.ListTerms() {
		if got := term.Unit.Format(math.Inf(1)); got != "?" {
			t.Errorf("%s: infinity is %s", term.Unit, got)
		}
	}
}
