package keyspace

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// play runs a history. "k" and "k=v" write, "@k" does so with a lease, "-k" deletes and "-k*" deletes a prefix. A word with
// "#" runs for 1 to 20.
func play(history ...string) *State {
	s := NewState()
	s.Revision = 1
	for word := range strings.FieldsSeq(strings.Join(history, " ")) {
		for i := range 1 + 19*strings.Count(word, "#") {
			s.perform(strings.ReplaceAll(word, "#", fmt.Sprint(i+1)))
		}
	}
	return s
}

func (s *State) perform(word string) {
	next := s.Revision + 1
	switch {
	case word == "BUMP":
		s.Revision += 1e6
		s.perform("COMPACT")
	case word == "COMPACT":
		s.Compacted = s.Revision
		s.deletions = nil
	case word == "REVOKE":
		clear(s.Leases)
	case word[0] == '-':
		name, isPrefix := strings.CutSuffix(word[1:], "*")
		for _, key := range slices.Sorted(maps.Keys(s.keys)) {
			if key == name || isPrefix && strings.HasPrefix(key, name) {
				s.Apply(&mvccpb.KeyValue{Key: []byte(key), ModRevision: next})
			}
		}
	default:
		key, value, _ := strings.Cut(strings.TrimPrefix(word, "@"), "=")
		kv := &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), CreateRevision: next, ModRevision: next, Version: 1}
		if was, found := s.keys[key]; found {
			kv.CreateRevision = was.created
			kv.Version += was.writes
		}
		if word[0] == '@' {
			kv.Lease = 1
			s.Leases[1] = true
		}
		s.Apply(kv)
	}
}

func summarize(a Account) string {
	if a.Ownership != Own {
		return map[Ownership]string{Foreign: "foreign", TooFewBack: "too few", Mixed: "mixed", NothingLasting: "nothing"}[a.Ownership]
	}
	var parts []string
	for _, c := range a.Classes {
		if c.Name != "unchanged" {
			parts = append(parts, fmt.Sprint(c.Count, " ", c.Name))
		}
	}
	if a.Doubtful > 0 {
		parts = append(parts, "doubtful")
	}
	return strings.Join(parts, ", ")
}

func TestADeletionIsRoutineOnlyIfClientsMakeSuchDeletions(t *testing.T) {
	const routine, lost, doubtful = "1 deleted-routinely", "1 unexplained", "1 unexplained, doubtful"
	for name, c := range map[string]struct{ past, day, repair, want string }{
		"a quiet cluster":           {past: "a/#", repair: "-a/20", want: lost},
		"in the history":            {past: "a/# -a/1 -a/2", repair: "-a/3", want: routine},
		"hexadecimal IDs":           {past: "j:# j:bbe767 -j:1 -j:2", repair: "-j:bbe767", want: routine},
		"one cleanup":               {past: "a/# -a/* a/#", repair: "-a/*", want: "20 unexplained"},
		"one earlier deletion":      {past: "a/# -a/1", repair: "-a/2", want: doubtful},
		"compacted during the day":  {past: "a/#", day: "-a/1 COMPACT", repair: "-a/2", want: routine},
		"a queue is drained":        {past: "a/#", day: "-a/1", repair: "-a/#", want: "19 deleted-routinely"},
		"a queue is wiped":          {past: "a/#", day: "-a/1", repair: "-a/*", want: "19 unexplained"},
		"wiped without a trace":     {past: "a/#", day: "a/0# -a/0#", repair: "-a/* COMPACT", want: "20 unexplained, doubtful"},
		"flat keys":                 {past: "user:# job:#", day: "-job:1", repair: "-user:* COMPACT", want: "20 unexplained"},
		"one flat key":              {past: "user:# job:#", day: "-job:1", repair: "-user:1", want: doubtful},
		"a busy directory":          {past: "a/mail-# a/job-#", day: "-a/job-1", repair: "-a/mail-1", want: routine},
		"wiped in a busy directory": {past: "a/user-# a/job-#", day: "-a/job-1", repair: "-a/user*", want: "20 unexplained"},
		"a directory for each job":  {past: "a/#/state -a/1/state -a/2/state", repair: "-a/3/state", want: routine},
		"names without a pattern":   {past: "a/k-1 a/l-1 a/m-1 a/n-1 -a/k-1 -a/l-1 -a/m-1", repair: "-a/n-1", want: routine},
		"leases teach no habit":     {past: "a/0 @a/#", day: "-a/#", repair: "-a/0", want: lost},
		"a lease has ended":         {past: "@a/#", repair: "-a/* REVOKE", want: "20 lease-expired"},
		"a lease goes on":           {past: "@a/#", repair: "-a/*", want: "20 unexplained"},
		"a lock is released":        {past: "@lock", repair: "-lock", want: routine},
		"a Pod":                     {past: "/registry/pods/a/b", repair: "-/registry/*", want: routine},
		"a named prefix":            {past: "named/1", repair: "-named/1", want: routine},
		"overwritten":               {past: "a", repair: "a=2", want: "1 written-since"},
	} {
		before := play(c.past, c.day, "our/mark")
		a := Evidence{Before: before, After: play(c.past, c.day, "our/mark our/probe", c.repair), Habits: LearnHabits(play(c.past), before),
			Founded: true, Ours: []string{"our/"}, Routine: []string{"named/"}}.Judge()
		if got := summarize(a); got != c.want || a.WentBack {
			t.Errorf("%s: %q, want %q; went back: %t", name, got, c.want, a.WentBack)
		}
	}
}

func TestOnlyAnEarlierStateOfTheSameClusterIsItsOwn(t *testing.T) {
	before := play("web n=1 n=2 a/# b/# c/# n=3 our/mark")
	for name, c := range map[string]struct {
		after, want string
		founded     bool
	}{
		"last night":                {after: "web n=1 n=2 a/# b/# BUMP", want: "21 newer-than-snapshot"},
		"without a bump":            {after: "web n=1 n=2 a/# b/#", want: "21 newer-than-snapshot"},
		"its newest keys deleted":   {after: "web n=1 n=2 a/# b/# BUMP -b/*", want: "21 newer-than-snapshot, 20 unexplained"},
		"a service registers":       {after: "other BUMP web", want: "foreign"},
		"set up by the same script": {after: "web other BUMP", want: "foreign"},
		"that without a bump":       {after: "web x/# web", want: "foreign"},
		"the same names":            {after: "web n=1 n=2 a/#=x b/#=x c/#=x BUMP", want: "foreign"},
		"empty":                     {after: "web", founded: true, want: "foreign"},
		"all is imported":           {after: "a/# b/# c/# n=3 web", founded: true},
		"an older export":           {after: "a/# b/# n=2 web", founded: true, want: "21 newer-than-snapshot"},
		"a much older export":       {after: "a/# n=2 web BUMP", want: "41 newer-than-snapshot"},
		"that, or clients":          {after: "a/# n=2 web", founded: true, want: "too few"},
		"an export with a hole":     {after: "b/# c/# n=3 web", founded: true, want: "20 unexplained"},
		"another with equal values": {after: "x/# a/# b/# BUMP", want: "mixed"},
	} {
		a := Evidence{Before: before, After: play(c.after, "our/probe"), Founded: c.founded, Ours: []string{"our/"}}.Judge()
		if got := summarize(a); got != c.want || !a.WentBack || a.StartedEmpty != c.founded || a.Before != 62 {
			t.Errorf("%s: %q, want %q: %+v", name, got, c.want, a)
		}
	}

	refilled := Evidence{Before: before, After: play("web n=1 n=2 a/#"), Founded: true, PlansEmpty: true}
	if !refilled.Judge().StartedEmpty {
		t.Error("clients that write in the same order as last time hide an empty start")
	}
	if a := (Evidence{Before: play("@a our/mark"), After: play("x BUMP"), Ours: []string{"our/"}}).Judge(); a.Ownership != NothingLasting {
		t.Errorf("a cluster without lasting keys: %+v", a)
	}
}

func TestAPermanentKeyThatHasGotALeaseMayBeAboutToGo(t *testing.T) {
	const past = "a/# config @lock routine/1"
	e := Evidence{Before: play(past), After: play(past, "@config @lock @routine/1"), Routine: []string{"routine/"}}
	if got := e.Judge().Expiring; got.Count != 1 || got.Examples[0] != "config" {
		t.Errorf("got %+v, want only config", got)
	}
}
