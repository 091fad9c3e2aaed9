package keyspace

import (
	"path"
	"regexp"
	"strings"

	"github.com/etcdrill/etcdrill/lab/kube"
)

// kind is what similar keys have in common: "app/7/job-17" has the directory "app/*/" and the stem "job-".
type kind struct{ dir, stem string }

var (
	leadingWords = regexp.MustCompile(`^(\pL+[-_:.|#])*`)
	numberedWord = regexp.MustCompile(`^\pL+\d+$`)
	hexNumber    = regexp.MustCompile(`^[[:xdigit:]]{6,}$`)
)

const digits = "0123456789"

func kindOf(key string) kind {
	dir, name := path.Split(key)
	k := kind{dir: maskIDs(dir), stem: stemOf(name)}
	if object := kube.ParseKey(key); object.IsObject() {
		k.dir = path.Join(object.Root, object.Kind()) // in any namespace
		k.stem = leadingWords.FindString(name)        // generated names end in any letters and digits
	}
	if k.isFlat() && k.stem == "" {
		k.stem = name // nothing relates it to another key
	}
	return k
}

func (k kind) isFlat() bool { return k.dir == "" || k.dir == "/" }

func stemOf(name string) string {
	stem := leadingWords.FindString(name)
	switch {
	case numberedWord.MatchString(name[len(stem):]) && !hexNumber.MatchString(name[len(stem):]):
		return strings.TrimRight(name, digits)
	case stem == "" && strings.ContainsAny(name, digits):
		return "*"
	}
	return stem
}

// maskIDs leaves the first directory as it is, because that names an application.
func maskIDs(dir string) string {
	parts := strings.Split(dir, "/")
	isFirst := true
	for i, part := range parts {
		if !isFirst && strings.ContainsAny(part, digits) {
			parts[i] = strings.TrimSuffix(stemOf(part), "*") + "*"
		}
		isFirst = isFirst && part == ""
	}
	return strings.Join(parts, "/")
}

// habit is how clients have deleted some keys.
type habit struct {
	keys, requests  int
	stems           int   // of a directory
	largest, second int   // the most keys in one request
	newest          int64 // when the youngest of the keys was created
	last            int64 // the revision of the last request
	active          bool  // it has gone on during the game day
}

func (h habit) add(d deletion, batch int, isRecent bool) habit {
	h.keys++
	h.newest = max(h.newest, d.created)
	h.active = h.active || isRecent
	if d.revision != h.last {
		h.last = d.revision
		h.requests++
		h.second = max(h.second, min(h.largest, batch))
		h.largest = max(h.largest, batch)
	}
	return h
}

// isEstablished is false for a single cleanup in the past.
func (h habit) isEstablished() bool { return h.active || h.requests > 1 }

// usualBatch is the most keys that one request is expected to delete.
func (h habit) usualBatch() int {
	if h.active && h.requests == 1 {
		return 2 * h.largest
	}
	return 2 * max(h.second, 1)
}

// Habits are the deletions of keys without a lease before a disaster.
type Habits struct {
	began int64 // the revision at which the game day began
	kinds map[kind]habit
	dirs  map[string]habit
}

// LearnHabits takes the states at the beginning of a game day and at its disaster. A compaction may lie between them.
func LearnHabits(first, last *State) Habits {
	h := Habits{began: first.Revision, kinds: map[kind]habit{}, dirs: map[string]habit{}}
	for _, d := range first.deletions {
		h.add(d, first.batches[d.revision])
	}
	recorded := map[string]bool{}
	for _, d := range last.deletions {
		if d.revision > first.Revision && d.created > 0 {
			recorded[d.key] = true
			h.add(d, last.batches[d.revision])
		}
	}
	for key, was := range first.keys {
		if !last.has(key) && !recorded[key] {
			h.add(deletion{key: key, revision: last.Revision, created: was.created, leased: was.lease != 0}, 1)
		}
	}
	return h
}

func (h Habits) add(d deletion, batch int) {
	if d.leased || d.created == 0 {
		return
	}
	k := kindOf(d.key)
	isRecent := d.revision > h.began
	dir := h.dirs[k.dir].add(d, batch, isRecent)
	if h.kinds[k].keys == 0 {
		dir.stems++
	}
	h.dirs[k.dir] = dir
	h.kinds[k] = h.kinds[k].add(d, batch, isRecent)
}

// find returns a key's kind and its habit. A directory whose names follow no pattern has only one kind.
func (h Habits) find(key string) (kind, habit) {
	k := kindOf(key)
	dir := h.dirs[k.dir]
	if hasNoPattern := dir.stems >= 3 && 2*dir.stems > dir.keys; hasNoPattern && !k.isFlat() {
		return kind{dir: k.dir}, dir
	}
	return k, h.kinds[k]
}

func (h Habits) of(key string) habit {
	if len(h.kinds) == 0 {
		return habit{}
	}
	_, found := h.find(key)
	return found
}
