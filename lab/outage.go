package lab

import (
	"fmt"
	"math"
	"time"
)

// OutageLength is how long the longest outage of a kind lasted. If that is known, AtLeast
// and AtMost are equal. A nil *OutageLength was not measured.
type OutageLength struct {
	// AtLeast is 0 if no outage was found. One that is shorter than AtMost can't be seen.
	AtLeast float64 `json:"at_least_s"`
	// AtMost is nil if the load ended first. It is longer than AtLeast if a newer fault was
	// injected before the outage was over.
	AtMost *float64 `json:"at_most_s"`
}

// String is the length for people: "1.48s", "under 31ms", "500ms to 3.00s", "over 2.10s".
func (l *OutageLength) String() string { return l.Text("") }

// Text is String with a gap between numbers and units.
func (l *OutageLength) Text(gap string) string {
	switch {
	case l == nil:
		return "not measured"
	case l.AtMost == nil && l.AtLeast == 0:
		return "not measured to the end"
	case l.AtMost == nil:
		return "over " + FormatSeconds(l.AtLeast, gap)
	case l.AtLeast == 0:
		return "under " + FormatSeconds(roundUp(*l.AtMost), gap)
	case *l.AtMost > l.AtLeast && FormatSeconds(*l.AtMost, gap) != FormatSeconds(l.AtLeast, gap):
		return FormatSeconds(l.AtLeast, gap) + " to " + FormatSeconds(*l.AtMost, gap)
	}
	return FormatSeconds(l.AtLeast, gap)
}

// roundUp makes a time so much longer that FormatSeconds can show it.
func roundUp(v float64) float64 {
	unit := 0.01
	switch {
	case v > 59.9:
		unit = 1
	case v > 9.9:
		unit = 0.1
	}
	return math.Ceil(v/unit) * unit
}

// Add counts another time without answers of the same kind.
func (l *OutageLength) Add(o OutageLength) {
	l.AtLeast = max(l.AtLeast, o.AtLeast)
	if l.AtMost != nil && (o.AtMost == nil || *o.AtMost > *l.AtMost) {
		l.AtMost = o.AtMost
	}
}

// LongestOutages are the longest outages of a run, or of the time that a fault has.
type LongestOutages struct {
	NoWrites     *OutageLength `json:"no_writes"`                // as the clients saw it; null: not measured
	NoReads      *OutageLength `json:"no_reads"`                 // the same for linearizable reads
	EtcdNoWrites *OutageLength `json:"etcd_no_writes,omitempty"` // of etcd, where the clients use Kubernetes
	EtcdNoReads  *OutageLength `json:"etcd_no_reads,omitempty"`
}

// Of finds the length for the Kind and Of of an [Outage].
func (l *LongestOutages) Of(kind, of string) **OutageLength {
	switch {
	case of == OfEtcd && kind == "write":
		return &l.EtcdNoWrites
	case of == OfEtcd:
		return &l.EtcdNoReads
	case kind == "write":
		return &l.NoWrites
	}
	return &l.NoReads
}

// FindLongest finds the longest outage of a kind that counts for a fault. In a repeat the
// fault is injected several times, and all of them count.
func FindLongest(faults []FaultReport, name, kind, of string) *OutageLength {
	var all *OutageLength
	missing := false
	for i := range faults {
		if faults[i].Name != name {
			continue
		}
		switch l := *faults[i].Of(kind, of); {
		case l == nil:
			missing = true
		case all == nil:
			c := *l
			all = &c
		default:
			all.Add(*l)
		}
	}
	if all != nil && missing {
		all.AtMost = nil
	}
	return all
}

// SumWriteOutages adds up the times in which the clients had no writes, and counts them. longest is the longest of them.
// The total is nil if there was none, and has no upper bound if one had not ended.
func SumWriteOutages(outages []Outage, longest *OutageLength) (total *OutageLength, gaps int) {
	sum, end, isOpen := 0.0, -1.0, false
	for _, o := range outages {
		if o.Kind != "write" || o.Of == OfEtcd {
			continue
		}
		continuesLast := o.Before > 0 && o.Start-o.Before < end
		if !continuesLast {
			gaps++
		}
		sum += o.Duration
		end = o.End
		isOpen = isOpen || o.Open
	}
	if gaps == 0 || longest == nil {
		return nil, 0
	}
	total = &OutageLength{AtLeast: max(sum, longest.AtLeast)} // brief parts between two faults are not listed
	if !isOpen {
		total.AtMost = new(total.AtLeast)
	}
	return total, gaps
}

// FormatSeconds is a time for people, three digits at most: "840µs", "21ms", "1.31s". gap
// stands between numbers and units.
func FormatSeconds(v float64, gap string) string {
	switch a := math.Abs(v); {
	case math.IsNaN(v) || math.IsInf(v, 0):
		return "?"
	case a == 0:
		return "0" + gap + "s"
	case a < 0.00095:
		return fmt.Sprintf("%.0f%sµs", v*1e6, gap)
	case a < 0.00995:
		return fmt.Sprintf("%.1f%sms", v*1e3, gap)
	case a < 0.9995:
		return fmt.Sprintf("%.0f%sms", v*1e3, gap)
	case a < 9.995:
		return fmt.Sprintf("%.2f%ss", v, gap)
	case a < 59.95:
		return fmt.Sprintf("%.1f%ss", v, gap)
	}
	d := time.Duration(v * 1e9).Round(time.Second)
	if d < time.Hour {
		return fmt.Sprintf("%d%sm%s%02d%ss", int(d.Minutes()), gap, gap, int(d.Seconds())%60, gap)
	}
	return fmt.Sprintf("%d%sh%s%02d%sm", int(d.Hours()), gap, gap, int(d.Minutes())%60, gap)
}
