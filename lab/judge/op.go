package judge

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// op is what the judges need of an operation, in 48 bytes; see lab.Op. The fields that few
// operations have are columns of their own.
type op struct {
	Call, Return  int64
	Revision, Mod int64
	Value         text
	key           int32 // index into history.keys
	form          form
}

// form packs what has few values: the sender of an operation and the member it was sent to
// (an index into history.senders), its kind, its outcome and its flags.
type form uint32

const (
	swapped form = 1 << iota
	serializable
	deleted
	outcomeBit
	kindBit    = outcomeBit << 2
	senderBit  = kindBit << 3
	maxSenders = 1<<32/int(senderBit) - 1
)

// The kinds and outcomes of lab.Op, by their numbers in a form.
var (
	kinds    = [...]string{lab.OpPut, lab.OpDelete, lab.OpTxn, lab.OpMarker, lab.OpGet, lab.OpFinal, lab.OpEvent, lab.OpWatch}
	outcomes = [...]lab.Outcome{"", lab.OK, lab.Refused, lab.Unknown}
)

const (
	kindPut form = iota
	kindDelete
	kindTxn
	kindMarker
	kindGet
	kindFinal
	kindEvent
	kindWatch
)

const (
	outcomeOK form = iota + 1
	outcomeRefused
	outcomeUnknown
)

func (o *op) kind() form         { return o.form / kindBit % 8 }
func (o *op) outcome() form      { return o.form / outcomeBit % 4 }
func (o *op) sender() int        { return int(o.form / senderBit) }
func (o *op) is(flags form) bool { return o.form&flags != 0 }

// isWrite tells whether an operation is one that changes, or would have.
func (o *op) isWrite() bool { return o.kind() <= kindMarker }

// leftValue tells whether an acknowledged operation left its value.
func (o *op) leftValue() bool {
	if o.outcome() != outcomeOK {
		return false
	}
	switch o.kind() {
	case kindPut, kindMarker:
		return true
	case kindTxn:
		return o.is(swapped)
	}
	return false
}

// isAckedWrite leaves out a transaction whose comparison has failed.
func (o *op) isAckedWrite() bool {
	return o.leftValue() || o.kind() == kindDelete && o.outcome() == outcomeOK
}

// madeRevision tells whether an acknowledged operation made a revision of its own.
func (o *op) madeRevision() bool {
	return o.leftValue() || o.outcome() == outcomeOK && o.kind() == kindDelete && o.is(deleted)
}

// tellsRevision tells whether an answer shows how far the store was.
func (o *op) tellsRevision() bool {
	return o.outcome() == outcomeOK && o.Revision > 0 && !o.is(serializable) && o.kind() <= kindGet
}

// column has a value for each of the few operations that need one.
type column[T any] struct {
	at     []int32 // indices of the operations, ascending
	values []T
}

func (c *column[T]) add(i int32, v T) { c.at, c.values = append(c.at, i), append(c.values, v) }

func (c *column[T]) of(i int32) (v T) {
	if n, ok := slices.BinarySearch(c.at, i); ok {
		v = c.values[n]
	}
	return v
}
