package undelete

import (
	"bufio"
	"context"
	"errors"
	"os"

	"github.com/etcdrill/etcdrill/lab/history"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// life is a key from its creation to its deletion.
type life struct {
	key     string
	object  kube.Name
	created int64
	value   *version // the last one without a deletionTimestamp; nil if none is known
	routine bool
	// Its deletion began at a revision from..to. They are 0 while it lives, and equal if the history has the deletion.
	from, to int64
	guessed  bool  // it doesn't, so value may not be the last one
	ended    int64 // 0 while it is terminating
	next     *life // of the same key
	previous *life

	meta    kube.Meta // these are set once it may be restored
	opaque  bool      // its metadata can't be read
	verdict *verdict
}

// version is a value in the spool.
type version struct {
	revision, offset int64
	size             int
	routine          bool
	previous         *version // of objects only, unless it is a revert
}

// search is one reading of the history.
type search struct {
	*Request
	revert  *Revert // nil for an undelete
	copy    *history.Copy
	values  *spool
	window  history.Window
	selects func(key string, object kube.Name) bool

	timeline *history.Timeline
	lastGap  history.Range    // the last revisions whose deletions are unknown
	current  map[string]*life // the last life of each key that matters
	deleted  []*life          // also those that are terminating
	bursts   history.Splitter

	chosen  map[string]*life
	settled bool // older history would not change the choice
	cutOff  bool // the deletion may have begun in history that is compacted
	notes   []string
	refusal error
}

func (s *search) exists(key string) bool {
	_, there := s.copy.Now.Keys[key]
	return there
}

func (s *search) read(ctx context.Context, from history.Source) (err error) {
	if s.timeline, err = history.Read(ctx, from, s.copy.Decrypt, s.add); err != nil {
		return err
	}
	if last, gaps := s.timeline.Last, s.timeline.Compacted; last < s.copy.Now.Revision || s.copy.Apart { // an older snapshot alone
		s.lastGap = history.Range{From: last + 1, To: max(last+1, s.copy.Now.Revision)}
	} else if len(gaps) > 0 {
		s.lastGap = history.Range(gaps[len(gaps)-1])
	}
	for _, l := range s.current {
		if l.ended == 0 && !s.exists(l.key) {
			s.end(l, max(s.lastGap.To, l.created+1), true)
		}
	}
	for _, l := range s.deleted {
		if _, compacted := s.timeline.FindGap(l.to); compacted || l.guessed || l.value == nil {
			if l.guessed, l.from = true, l.created; l.value != nil {
				l.from = min(l.value.revision+1, l.to)
			}
		}
	}
	return s.values.Flush()
}

// matters tells whether an event is about a selected key, or about an object that those may depend on.
func (s *search) matters(e history.Event, selected bool) bool {
	o := e.Object
	related := o.IsObject() && !o.IsTransient() && (s.Namespace == "" || o.Namespace == "" || o.Kind() == "services" || o.Namespace == s.Namespace)
	return selected || related && (s.Prefix == "" || s.Prefix[0] == '/')
}

func (s *search) add(e history.Event) (err error) {
	key := string(e.Key)
	selected := s.selects(key, e.Object)
	if !s.matters(e, selected) {
		return nil
	}
	if selected {
		s.bursts.Add(e)
	}
	l := s.current[key]
	if l != nil && l.ended == 0 && !e.Deleted && l.created != e.CreateRevision { // its deletion was compacted
		s.end(l, e.CreateRevision-1, true)
	}
	if l == nil || l.ended > 0 {
		next := &life{key: key, object: e.Object, created: e.CreateRevision, previous: l}
		if l != nil {
			l.next = next
		}
		l, s.current[key] = next, next
	}
	switch l.routine = e.Routine; {
	case e.Deleted:
		s.end(l, e.Revision, false)
	case e.Terminating:
		s.begin(l, e.Revision, false)
	default:
		var v *version
		v, err = s.values.add(e.Value)
		v.revision = e.Revision
		v.routine = e.Routine
		if s.revert != nil || l.object.IsObject() && !l.routine {
			v.previous = l.value
		}
		l.value = v
	}
	return err
}

func (s *search) begin(l *life, revision int64, guessed bool) {
	if l.to == 0 {
		l.from, l.to, l.guessed, s.deleted = revision, revision, guessed, append(s.deleted, l)
	}
}

func (s *search) end(l *life, revision int64, guessed bool) {
	s.begin(l, revision, guessed)
	l.ended = revision
}

// spool has the values, which may not fit into memory. Its file has no name, so not even a kill leaves it behind.
type spool struct {
	*bufio.Writer
	file *os.File
	size int64
}

func newSpool() (*spool, error) {
	f, err := os.CreateTemp("", "etcdrill-undelete-")
	if err != nil {
		return nil, err
	}
	return &spool{Writer: bufio.NewWriter(f), file: f}, os.Remove(f.Name())
}

func (s *spool) add(value []byte) (*version, error) {
	v := &version{offset: s.size, size: len(value)}
	s.size += int64(v.size)
	_, err := s.Write(value)
	return v, err
}

// read needs a Flush after the last add. A nil version is empty.
func (s *spool) read(v *version) ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	value := make([]byte, v.size)
	if _, err := s.file.ReadAt(value, v.offset); err != nil {
		return nil, errors.Join(errors.New("can't read a temporary file"), err)
	}
	return value, nil
}
