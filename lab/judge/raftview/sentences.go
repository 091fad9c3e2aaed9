package raftview

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	// Members that do the same within this many seconds share a sentence.
	sameMoment = 0.25
	// A longer story loses its middle.
	longestStory = 24
)

// Sentence says what one or more members did.
type Sentence struct {
	T    float64 `json:"t"`
	Text string  `json:"text"`
	// Repeats says how often it happened in all, if more than once. That holds from Until on.
	Repeats string  `json:"repeats,omitempty"`
	Until   float64 `json:"until,omitempty"`
}

func (s Sentence) String() string { return s.Text + s.Repeats + "." }

// deed is what members did, once or several times.
type deed struct {
	who          []string
	what, detail string
	first, last  float64
	times        int
}

func (e *Election) add(l line, what, detail string) {
	e.deeds = append(e.deeds, deed{who: []string{l.Member}, what: what, detail: detail, first: l.at, last: l.at, times: 1})
}

func writeSentences(deeds []deed) []Sentence {
	var story []Sentence
	for _, d := range joinMembers(countRepeats(deeds)) {
		slices.Sort(d.who)
		sentence := Sentence{T: d.first, Text: lab.JoinAll(d.who) + " " + d.what + d.detail}
		if d.times > 1 {
			sentence.Repeats = fmt.Sprintf(" (%d times in %s)", d.times, lab.FormatSeconds(d.last-d.first, ""))
			sentence.Until = d.last
		}
		story = append(story, sentence)
	}
	if len(story) <= longestStory {
		return story
	}
	from, to := longestStory/2-1, len(story)-longestStory/2
	return slices.Replace(story, from, to, Sentence{T: story[from].T, Text: fmt.Sprintf("%d more events are left out", to-from)})
}

// countRepeats tells what a member did again and again only once.
func countRepeats(deeds []deed) []deed {
	var counted []deed
	positions := map[[2]string]int{}
	for _, d := range deeds {
		key := [2]string{d.who[0], d.what}
		if i, isRepeat := positions[key]; isRepeat {
			counted[i].times++
			counted[i].last = d.last
			continue
		}
		positions[key] = len(counted)
		counted = append(counted, d)
	}
	return counted
}

// joinMembers makes one deed of what several members did at the same moment.
func joinMembers(deeds []deed) []deed {
	var joined []deed
	positions := map[string]int{}
	for _, d := range deeds {
		key := fmt.Sprint(d.what, d.detail, " ", d.times)
		if i, isKnown := positions[key]; isKnown && d.first-joined[i].first < sameMoment {
			joined[i].who = append(joined[i].who, d.who...)
			joined[i].last = max(joined[i].last, d.last)
			continue
		}
		positions[key] = len(joined)
		joined = append(joined, d)
	}
	return joined
}
