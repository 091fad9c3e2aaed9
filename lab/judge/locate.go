package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// locate finds the time and the members at which an expectation failed. If there was too little of something, that is its whole period.
func (c *evaluation) locate(e lab.ExpectReport) *lab.Explanation {
	p, _ := c.findPeriod(e.Measurement.Period)
	if e.Op == ">" || e.Op == ">=" {
		return explainSpan(p.extent())
	}
	return cmp.Or(c.locateExcess(e.Measurement.Quantity, p, e.Limit), explainSpan(p.extent()))
}

func explainSpan(s lab.Span) *lab.Explanation { return &lab.Explanation{Start: s.Start, End: s.End} }

// locateExcess returns nil if nothing stands out.
func (c *evaluation) locateExcess(q lab.Quantity, p period, limit float64) *lab.Explanation {
	switch q.Term {
	case "probe-outage":
		return c.locateProbe(q.Of, c.story.findProbe(q.Of).Outages, p)
	case "overlap":
		return c.locateProbe(q.Of, c.story.findProbe(q.Of).Overlaps, p)
	case "outage", "total-outage":
		return c.locateOutage(p, "write")
	case "read-outage":
		return c.locateOutage(p, "read")
	case "latency":
		return c.locateSlowRequests(p, "write", limit)
	case "read-latency":
		return c.locateSlowRequests(p, "read", limit)
	case "watch-delay":
		return c.locateLateEvents(p, limit)
	case "failed":
		all := c.tallyAll(p)
		ofClients := all.countRequests().OfClients
		return c.locateRequests(p, "request", "failed", func(r Request) bool {
			return r.Outcome != lab.OK && (r.Client > 0) == ofClients && !all.writes.isAbandoned(r)
		})
	case "unknown":
		return c.locateRequests(p, "write", "got no answer", func(r Request) bool { return r.Write && r.Outcome == lab.Unknown })
	case "elections":
		return c.locateElections(p)
	case "memory":
		member, peak := c.findPeakMemory(p)
		return &lab.Explanation{Start: peak.From, End: peak.To, Members: []string{member}}
	case "rto":
		return c.locateRecovery()
	case "lost", "undone", "rpo":
		return c.locateGoneWrites(q.Term)
	case "exits":
		return c.locateExit(q.Of)
	}
	return c.locateViolation(q.Term)
}

func (c *evaluation) locateOutage(p period, kind string) *lab.Explanation {
	var longest *lab.Explanation
	for _, o := range c.listOutages(kind) {
		when := lab.Span{Start: o.Start, End: o.End}
		counts := o.During+o.After == p.name
		if p.kind != lab.PeriodFault {
			when.Start -= o.Before
			counts = slices.ContainsFunc(p.spans, func(s lab.Span) bool { return overlaps(s, when) })
		}
		if counts && (longest == nil || when.End-when.Start > longest.End-longest.Start) {
			longest = explainSpan(when)
		}
	}
	return longest
}

func (c *evaluation) locateProbe(probe string, spans []lab.Span, p period) (x *lab.Explanation) {
	faults := c.listAsFaults(p)
	longest := 0.0
	for _, span := range spans {
		length, _ := lab.FindLongestSpan([]lab.Span{span}, faults, p.name)
		if length <= longest {
			continue
		}
		longest, x = length, explainSpan(span)
		if len(span.Targets) > 0 {
			x.Facts = []string{fmt.Sprintf("Probe %s held for %s at once.", probe, lab.JoinAll(span.Targets))}
		}
	}
	return x
}

func (c *evaluation) locateSlowRequests(p period, kind string, limit float64) *lab.Explanation {
	meter := NewLatencyMeter(c.story.run.Drill)
	return c.locateRequests(p, kind, "took "+lab.FormatSeconds(limit, "")+" or more", func(r Request) bool {
		took := time.Duration(r.Return - r.Call)
		counts := meter.Measures(r) && r.Write == (kind == "write") && (r.Outcome == lab.OK || took > promptError)
		return counts && took.Seconds() >= limit
	})
}

// burstGap is the time in seconds without a bad request that ends a burst of them.
const burstGap = 1.0

// badRequest is a request or an event that has missed an expectation.
type badRequest struct {
	at            float64
	member, error string
}

func (c *evaluation) locateRequests(p period, noun, what string, isBad func(Request) bool) *lab.Explanation {
	var bad []badRequest
	for i, r := range c.history.sentIn(p) {
		if isBad(r) {
			bad = append(bad, badRequest{at: seconds(r.Call), member: r.Member, error: c.history.string(c.history.err.of(i))})
		}
	}
	return locateBurst(bad, noun, what)
}

// locateBurst finds the largest burst of bad requests, and counts all of them by member.
func locateBurst(bad []badRequest, noun, what string) *lab.Explanation {
	var sent []float64
	byMember, byError := map[string]int{}, map[string]int{}
	for _, r := range bad {
		sent = append(sent, r.at)
		byMember[r.member]++
		byError[r.error]++
	}
	if len(sent) == 0 {
		return nil
	}
	slices.Sort(sent)
	burst := findLargestBurst(sent)
	x := &lab.Explanation{Start: burst[0], End: burst[len(burst)-1]}

	var parts []string
	for _, member := range sortByCount(byMember) {
		parts = append(parts, fmt.Sprintf("%s through %s", lab.FormatCount(byMember[member]), member))
		if byMember[member] >= len(sent)/20 {
			x.Members = append(x.Members, member)
		}
	}
	if len(parts) == 1 && len(sent) > 1 {
		parts[0] = "all through " + sortByCount(byMember)[0]
	}
	x.Facts = []string{strings.TrimSuffix(fmt.Sprintf("%s %s: %s", lab.Counted(len(sent), noun), what, lab.JoinAll(parts)), ": ") + "."}
	if others := len(sent) - len(burst); others > 0 {
		x.Facts[0] += fmt.Sprintf(" That includes %s at other times.", lab.FormatCount(others))
	}
	if messages := sortByCount(byError); len(messages) > 0 {
		x.Facts = append(x.Facts, fmt.Sprintf("The most frequent error: %s.", oneLine(messages[0])))
	}
	return x
}

// findLargestBurst takes sorted times.
func findLargestBurst(times []float64) (largest []float64) {
	first := 0
	for i := range times {
		if i > 0 && times[i]-times[i-1] > burstGap {
			first = i
		}
		if i+1-first > len(largest) {
			largest = times[first : i+1]
		}
	}
	return largest
}

// sortByCount returns the keys that are not empty, the most frequent one first.
func sortByCount(counts map[string]int) []string {
	keys := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	return slices.DeleteFunc(keys, func(key string) bool { return key == "" })
}

func (c *evaluation) locateElections(p period) *lab.Explanation {
	elected := c.listElections(p)
	if len(elected) == 0 {
		return nil
	}
	silence := 2 * c.story.run.Drill.Cluster.Election.Seconds() // A follower campaigns after at most this long.
	x := &lab.Explanation{Start: max(p.extent().Start, elected[0].T-silence), End: elected[len(elected)-1].T}
	for _, l := range elected {
		x.Members = append(x.Members, l.Member)
	}
	return x
}

func (c *evaluation) locateRecovery() *lab.Explanation {
	if g := c.gameDay; g != nil {
		return &lab.Explanation{Start: g.DisasterAt, End: g.HealthyAt.Sub(c.story.started).Seconds()}
	}
	if _, when := c.measureRecovery(); when.End > 0 {
		return explainSpan(when)
	}
	return nil
}

// locateGoneWrites includes the outage that follows them, because that is when they went.
func (c *evaluation) locateGoneWrites(term string) *lab.Explanation {
	_, when := c.measureGoneWrites()
	if lost := c.losses.all; term == "lost" && len(lost) > 0 {
		when = lab.Span{Start: seconds(c.history.at(lost[0]).Return), End: seconds(c.history.at(lost[len(lost)-1]).Return)}
	}
	if when.End == 0 {
		return nil
	}
	x := explainSpan(when)
	for _, o := range c.listOutages("write") {
		if o.End > x.End && o.Start < x.End+burstGap {
			x.End = o.End
		}
	}
	if x.End > when.End {
		x.Facts = []string{fmt.Sprintf("The missing writes were acknowledged in the last %s before an outage.",
			lab.FormatSeconds(max(when.End-when.Start, instant), ""))}
	}
	for _, i := range c.losses.all {
		x.Members = append(x.Members, c.history.request(i).Member)
	}
	return x
}

func (c *evaluation) locateExit(app string) *lab.Explanation {
	for _, a := range c.story.apps {
		if len(a.Exits) > 0 && (app == "" || app == a.Name) {
			first := a.Exits[0]
			return &lab.Explanation{Start: first.At, End: first.At, Facts: []string{fmt.Sprintf("%s exited: %s.", a.Name, first.How)}}
		}
	}
	return nil
}

// locateViolation finds the first operation that breaks one of etcd's guarantees.
func (c *evaluation) locateViolation(term string) *lab.Explanation {
	var ops []lab.Op
	switch picture := c.linear.Picture; {
	case term == "linearizable" && picture != nil:
		ops = picture.Ops[:picture.Bad+1]
	case term == "revisions":
		ops = c.orders.Pair
	case term == "watch":
		ops = c.watched.Pair
	case term == "resurrected" && len(c.losses.Resurrected) > 0:
		at := c.losses.Resurrected[0].At
		return &lab.Explanation{Start: at, End: c.findWritable(at + burstGap)}
	}
	if len(ops) == 0 {
		return nil
	}
	bad := ops[len(ops)-1]
	return &lab.Explanation{Start: seconds(bad.Call), End: seconds(bad.Return), Members: []string{bad.Member}}
}
