package lab

import (
	"encoding/binary"
	"hash/crc32"
)

// HistorySum ties a history to the journal of its run. It covers no text, so that people can redact a record.
type HistorySum uint32

// Add takes the next operation of a history.
func (s *HistorySum) Add(op *Op) {
	var accepted int64
	if op.Outcome == OK {
		accepted = 1
	}
	numbers := make([]byte, 0, 4*binary.MaxVarintLen64)
	for _, n := range []int64{int64(op.Client), op.Return, op.Revision, accepted} {
		numbers = binary.AppendVarint(numbers, n)
	}
	*s = HistorySum(crc32.Update(uint32(*s), crc32.IEEETable, numbers))
}

// Sum covers all operations so far.
func (h *History) Sum() HistorySum {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sum
}
