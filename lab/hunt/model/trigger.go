package model

import (
	"reflect"
	"slices"
)

// Trigger is a form of request without which some known bugs of etcd don't show.
type Trigger string

// The triggers.
const (
	PutAndDelete  Trigger = "put-and-delete" // of one key in one transaction
	FailingRead   Trigger = "failing-read"   // in a transaction
	SameFirstKey  Trigger = "same-first-key" // in two ranges of a role
	UncheckedCall Trigger = "unchecked-call" // of a user, whose permission some releases don't check
)

// Triggers lists them all.
func Triggers() []Trigger { return []Trigger{PutAndDelete, FailingRead, SameFirstKey, UncheckedCall} }

// IsIn tells whether some requests have the trigger.
func (t Trigger) IsIn(requests []Request) bool {
	return slices.ContainsFunc(requests, func(r Request) bool { return !reflect.DeepEqual(t.Remove(r), r) })
}

// Remove returns a similar request without the trigger.
func (t Trigger) Remove(r Request) Request {
	switch t {
	case PutAndDelete:
		return r.without(func(del Request) bool {
			return del.Verb == Delete && r.has(func(put Request) bool { return put.Verb == Put && del.Has(put.Key) })
		})
	case FailingRead:
		return r.without(func(get Request) bool { return get.Verb == Get && (r.As != "" || get.Revision != Revision{}) })
	case SameFirstKey:
		if r.Verb == Permit || r.Verb == Forbid {
			r.End = map[string]string{Unbounded: Unbounded, "a": "c", "c": "f", "e": Unbounded, "f": "i"}[r.Key]
		}
	case UncheckedCall:
		isOpenWatch := r.Verb == Watch && r.End == Unbounded
		if r.Verb == Compact || isOpenWatch || r.has(isUnchecked) {
			r.As = ""
		}
	}
	return r
}

func isUnchecked(op Request) bool {
	if op.Verb == Put {
		return op.Prev || op.Lease != 0
	}
	return op.Verb == Txn
}

// has tells whether a transaction has such an operation, at any depth.
func (r Request) has(is func(Request) bool) bool {
	return slices.ContainsFunc(slices.Concat(r.Then, r.Else), func(op Request) bool { return is(op) || op.has(is) })
}

// without returns a transaction without some operations, at any depth.
func (r Request) without(is func(Request) bool) Request {
	for _, branch := range []*[]Request{&r.Then, &r.Else} {
		*branch = slices.DeleteFunc(slices.Clone(*branch), is)
		for i, op := range *branch {
			(*branch)[i] = op.without(is)
		}
	}
	return r
}
