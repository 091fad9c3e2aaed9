package undelete

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/history"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// choose decides which deletions to undo. Keys that were deleted on purpose at other times must stay deleted.
func (s *search) choose() {
	s.chosen = map[string]*life{}
	if s.notes, s.refusal = s.window.Resolve(s.timeline.Clock); s.refusal != nil {
		return
	}
	slices.SortStableFunc(s.deleted, func(a, b *life) int { return cmp.Compare(a.to, b.to) })
	if s.revert != nil {
		s.settled = s.window.To >= s.lastGap.To
		return
	}

	var selected []*life
	var namespace *life
	for _, l := range s.deleted {
		if s.describe(l); s.selects(l.key, l.object) {
			selected = append(selected, l)
			if s.Namespace != "" && l.object.IsNamespace() {
				namespace = l
			}
		}
	}
	compacted := s.lastGap.To
	switch {
	case s.Since != "" || s.Until != "":
		s.take(selected, func(l *life) bool { return s.window.Overlaps(l.from, l.to) })
		s.settled = s.window.From > compacted
		s.cutOff = compacted > 0 && !s.settled
	case s.Object != "":
		s.take(selected, func(*life) bool { return true })
		s.settled = len(s.chosen) > 0
	case namespace != nil && (namespace.next == nil || namespace.next.to > 0):
		s.chosen[namespace.key], s.settled = namespace, true
	default:
		b := s.findBurst(selected)
		s.take(selected, func(l *life) bool { return b.From <= l.to && l.to <= b.To })
		isWhole := b.Atomic || b.From-history.BurstGap > compacted
		s.settled = b.Keys > 1 && isWhole
		s.cutOff = compacted > 0 && !isWhole
	}
	if s.Object != "" && len(s.chosen) > 1 {
		s.refusal = lab.Failf("%s matches several deleted objects: %s. Name the namespace", s.Object, lab.JoinFirst(slices.Sorted(maps.Keys(s.chosen)), 5))
	}
	if s.Namespace != "" || s.Object != "" {
		s.addRelated()
	}
	for _, l := range s.chosen {
		s.settled = s.settled && !l.guessed
	}
	s.noteOthers(selected)
}

// take chooses the last deletion of each key among some.
func (s *search) take(from []*life, meant func(*life) bool) {
	for _, l := range from {
		if meant(l) {
			s.chosen[l.key] = l
		}
	}
}

// describe reads the metadata of an object.
func (s *search) describe(l *life) {
	if l.object.IsObject() && l.value != nil {
		plain := s.readPlain(l)
		l.meta = kube.ParseMeta(plain)
		l.opaque = plain == nil || len(plain) > 0 && plain[0] == 0xd9 // encrypted, or CBOR
	}
}

// readValue returns nil after an error, which then refuses the plan.
func (s *search) readValue(l *life) []byte {
	value, err := s.values.read(l.value)
	s.refusal = cmp.Or(s.refusal, err)
	return value
}

func (s *search) readPlain(l *life) []byte { return s.copy.Decrypt(l.key, s.readValue(l)) }

// addRelated adds what Kubernetes deleted along with the chosen objects, and the CRDs that they need.
func (s *search) addRelated() {
	children := map[string][]*life{} // by the UID or the key of the parent
	last := map[string]*life{}
	for _, l := range s.deleted {
		parents := append([]string{l.object.NamespaceKey(), l.object.CRDKey()}, l.meta.Owners...)
		if l.object.Kind() == "persistentvolumes" && l.value != nil {
			claim, _ := kube.ParseVolume(s.readPlain(l))
			parents = append(parents, claim)
		}
		for _, parent := range parents {
			children[parent] = append(children[parent], l)
		}
		last[l.key] = l
	}
	delete(children, "")
	for queue := slices.Collect(maps.Values(s.chosen)); len(queue) > 0; queue = queue[1:] {
		parent := queue[0]
		if parent.opaque && s.revert == nil && (parent.object.IsNamespace() || parent.object.IsCRD()) {
			s.assumeStart(parent)
		}
		for _, l := range slices.Concat(children[parent.key], children[parent.meta.UID]) {
			if !l.wentWith(parent) {
				continue
			}
			if parent.object.IsNamespace() { // controllers keep changing objects while their namespace is taken apart
				s.rewind(l, parent.to)
			}
			if s.chosen[l.key] == nil {
				s.chosen[l.key], queue = l, append(queue, l)
			}
		}
	}
	for _, l := range slices.Collect(maps.Values(s.chosen)) {
		if crd := l.object.CRDKey(); l.object.Group == "" || l.object.Group == "apiextensions.k8s.io" || l.object.Group == "apiregistration.k8s.io" || s.exists(crd) || s.chosen[crd] != nil {
			continue
		} else if last[crd] == nil {
			s.settled = false
		} else if !last[crd].opaque {
			s.chosen[crd] = last[crd]
			s.notes = append(s.notes, fmt.Sprintf("The CRD %s was deleted too. For its objects elsewhere, run undelete again with crd/%[1]s.", lab.ShowKey(l.object.Kind())))
		}
	}
}

// wentWith tells whether an object was deleted along with what it belongs to. A volume may be deleted before its
// claim, but then it waits for that.
func (l *life) wentWith(parent *life) bool {
	if l.created > parent.to {
		return false
	}
	if l.object.Kind() == "persistentvolumes" {
		return l.ended == 0 || l.ended >= parent.from
	}
	return l.to >= parent.from
}

// assumeStart takes the start of a deletion from the request, for a Namespace or a CRD that can't be read. Its last
// value has a deletionTimestamp, and would have Kubernetes delete everything again.
func (s *search) assumeStart(l *life) {
	if l.from, l.to = s.window.From, s.window.From; s.Since == "" || s.rewind(l, l.to) {
		s.refusal = lab.Failf("%s is encrypted, so etcdrill can't see when its deletion began. Give a revision or time shortly before that with `since`", l.object)
	}
}

// rewind goes back to the last value before a revision. It reports whether there is none.
func (s *search) rewind(l *life, revision int64) (none bool) {
	for l.value != nil && l.value.revision >= revision && l.value.previous != nil {
		l.value = l.value.previous
	}
	s.describe(l)
	return l.value == nil || l.value.revision >= revision
}

// noteOthers points out the deletions that stay.
func (s *search) noteOthers(selected []*life) {
	others := slices.DeleteFunc(selected, func(l *life) bool { return l.routine || l.next != nil || l.ended == 0 || s.chosen[l.key] != nil })
	if len(others) > 0 {
		s.notes = append(s.notes, fmt.Sprintf("Not included: %s deleted separately, in %s, such as %s. `etcdrill history` lists the deletions, and `since` includes them.",
			lab.Counted(len(others), "key"), history.Range{From: others[0].from, To: others[len(others)-1].to}, lab.ShowKey(others[len(others)-1].key)))
	}
}
