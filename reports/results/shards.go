package results

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// MaxRuns limits the runs of one command, in all of its shards together.
const MaxRuns = 10_000

// Shard is one of Count parts of a selection. Number counts from 1.
type Shard struct {
	Number int
	Count  int
}

// ParseShard reads text such as 2/5.
func ParseShard(text string) (Shard, error) {
	before, after, _ := strings.Cut(text, "/")
	number, badNumber := strconv.Atoi(strings.TrimSpace(before))
	count, badCount := strconv.Atoi(strings.TrimSpace(after))
	switch {
	case badNumber != nil || badCount != nil:
		return Shard{}, fmt.Errorf("%q: expected this job's number and the number of jobs, such as 2/5", text)
	case count < 1 || count > MaxRuns:
		return Shard{}, fmt.Errorf("%q: expected 1 to %s shards", text, lab.FormatCount(MaxRuns))
	case number < 1 || number > count:
		return Shard{}, fmt.Errorf("%q: the shards are numbered from 1 to %d", text, count)
	}
	return Shard{Number: number, Count: count}, nil
}

func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Number, s.Count) }

// Has tells whether the item with this index belongs to the shard.
func (s Shard) Has(index int) bool { return index%s.Count == s.Number-1 }

// batch is what one command has left.
type batch struct {
	first   *Run
	planned int
	found   int
}

func listBatches(runs []*Run) []*batch {
	var batches []*batch
	byID := map[string]*batch{}
	for _, run := range runs {
		id := run.report.Environment[KeyBatch]
		if byID[id] == nil {
			planned, _ := strconv.Atoi(run.report.Environment[KeyBatchSize]) // A single run has no size.
			byID[id] = &batch{first: run, planned: planned}
			batches = append(batches, byID[id])
		}
		byID[id].found++
	}
	return batches
}

// shardSet has the shards of one selection.
type shardSet struct {
	first *Run
	count int
	// batches has the most complete batch of each shard, because a CI job may have been retried.
	batches map[int]*batch
}

// checkComplete says which shards and runs are missing.
func (r *Result) checkComplete(runs, baseline []*Run) {
	sets := map[string]*shardSet{}
	batches := listBatches(runs)
	for _, b := range batches {
		env := b.first.report.Environment
		shard, err := ParseShard(env[KeyShard])
		if err != nil {
			r.checkBatch(b, batches, baseline)
			continue
		}

		key := fmt.Sprintln(env[KeySelection], shard.Count)
		if sets[key] == nil {
			sets[key] = &shardSet{first: b.first, count: shard.Count, batches: map[int]*batch{}}
		}
		if other := sets[key].batches[shard.Number]; other == nil || other.found < b.found {
			sets[key].batches[shard.Number] = b
		}
	}

	for _, key := range slices.Sorted(maps.Keys(sets)) {
		for _, sentence := range sets[key].listMissing() {
			if len(sets) > 1 {
				sentence += fmt.Sprintf(" Only shards with the same drills and flags as %s count.", sets[key].first.Dir)
			}
			r.Missing = append(r.Missing, sentence)
		}
	}
}

// checkBatch keeps an unfinished suite from passing, because the runs that it lacks might have failed.
// It only makes a note if people have picked some of the runs, or if the same command has made all of them another time.
func (r *Result) checkBatch(b *batch, all []*batch, baseline []*Run) {
	found := b.found
	for _, run := range baseline {
		if run.report.Environment[KeyBatch] == b.first.report.Environment[KeyBatch] {
			found++ // People may compare one part of a suite with the rest.
		}
	}
	if found >= b.planned {
		return
	}
	sentence := fmt.Sprintf("The command that made %s had %d runs to make, and this summary has %d of them.", b.first.ID, b.planned, b.found)
	if slices.ContainsFunc(all, b.isRetriedBy) || b.countSaved() >= b.planned {
		r.note("%s", sentence)
		return
	}
	r.Missing = append(r.Missing, sentence+" The others never ran, or were removed. Run it again, or remove the rest of its runs too.")
}

func (b *batch) isRetriedBy(other *batch) bool {
	selection := b.first.report.Environment[KeySelection]
	return selection != "" && other.first.report.Environment[KeySelection] == selection && other.found >= b.planned
}

// countSaved counts the runs of the batch in the directory that has its first one.
func (b *batch) countSaved() int {
	if b.first.Dir == "" {
		return 0
	}
	parent := filepath.Join(b.first.Dir, "..")
	entries, _ := os.ReadDir(parent) // What can't be read is not counted.
	ids := map[string]bool{}
	for _, e := range entries {
		var saved lab.Report
		err := lab.ReadJSON(filepath.Join(parent, e.Name(), fileReport), &saved)
		if err == nil && saved.Environment[KeyBatch] == b.first.report.Environment[KeyBatch] {
			ids[saved.ID] = true
		}
	}
	return len(ids)
}

func (s *shardSet) listMissing() []string {
	var sentences, absent []string
	for number := 1; number <= s.count; number++ {
		shard := Shard{Number: number, Count: s.count}
		b := s.batches[number]
		switch {
		case b == nil:
			absent = append(absent, shard.String())
		case b.found < b.planned:
			sentences = append(sentences, fmt.Sprintf("Shard %s has only %d of its %d runs.", shard, b.found, b.planned))
		}
	}

	switch len(absent) {
	case 0:
		return sentences
	case 1:
		return append(sentences, fmt.Sprintf("Shard %s is missing.", absent[0]))
	}
	return append(sentences, fmt.Sprintf("Shards %s are missing.", lab.JoinFirst(absent, 20)))
}
