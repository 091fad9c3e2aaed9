package ondisk

import (
	"bytes"
	"encoding/binary"
)

// The sizes of the parts of a page.
const (
	PageHead    = 16 // number (8 bytes), kind (2), elements (2), further pages (4)
	ElementSize = 16 // in a leaf flags, position, key size and value size; in a branch position, key size and child (8)
	BucketHead  = 16 // of the value of a bucket: root page and sequence. With root 0, a small page follows
	LargestPage = 64 << 10
)

// The kinds of pages.
const (
	Branch   = 1
	Leaf     = 2
	Freelist = 0x10
)

// Head is what a page says about itself.
type Head struct {
	ID       uint64
	Kind     uint16
	Elements int
	Span     uint64 // pages that it takes, at least one
}

// IsNode tells whether the page is part of a tree.
func (h Head) IsNode() bool { return h.Kind == Branch || h.Kind == Leaf }

// DecodeHead reads the start of a page. One that is too short has no kind.
func DecodeHead(page []byte) Head {
	if len(page) < PageHead {
		return Head{Span: 1}
	}
	le := binary.LittleEndian
	return Head{ID: le.Uint64(page), Kind: le.Uint16(page[8:]), Elements: int(le.Uint16(page[10:])), Span: 1 + uint64(le.Uint32(page[12:]))}
}

// Element is a key with its value, or in a branch with the page below it. Its bytes are those of the page.
type Element struct {
	Key, Value []byte
	Child      uint64
	At         int64 // of the value in the file
	IsBucket   bool
}

// Node is a decoded page.
type Node struct {
	IsLeaf bool
	// Elements are those before the first one that can't be read, and Complete says that there is no such one.
	Elements []Element
	Complete bool
	// Intact says that they are also sorted, and followed by zeros only. A torn page rarely is.
	Intact bool
}

// DecodeNode decodes a page, with those that continue it. at is its offset in the file.
func DecodeNode(page []byte, at int64) Node {
	head := DecodeHead(page)
	next := PageHead + head.Elements*ElementSize
	if !head.IsNode() || next > len(page) {
		return Node{}
	}

	n := Node{IsLeaf: head.Kind == Leaf, Elements: make([]Element, 0, head.Elements)}
	sorted := true
	for i := range head.Elements {
		e, ok := decodeElement(page, i, next, n.IsLeaf)
		if !ok {
			return n
		}
		if i > 0 && bytes.Compare(n.Elements[i-1].Key, e.Key) >= 0 {
			sorted = false
		}
		e.At = at + int64(next+len(e.Key))
		next += len(e.Key) + len(e.Value)
		n.Elements = append(n.Elements, e)
	}

	n.Complete = true
	n.Intact = sorted && len(bytes.TrimRight(page[next:], "\x00")) == 0
	return n
}

// decodeElement reads element i. bbolt leaves no gaps, so its key must begin at start.
func decodeElement(page []byte, i, start int, isLeaf bool) (e Element, ok bool) {
	le := binary.LittleEndian
	offset := PageHead + i*ElementSize
	fields := page[offset:]
	valueSize := 0
	if isLeaf {
		e.IsBucket = le.Uint32(fields)&1 == 1
		valueSize = int(le.Uint32(fields[12:]))
		fields = fields[4:]
	} else {
		e.Child = le.Uint64(fields[8:])
	}

	position := offset + int(le.Uint32(fields))
	keySize := int(le.Uint32(fields[4:]))
	if position != start || keySize == 0 || start+keySize+valueSize > len(page) {
		return e, false
	}
	e.Key = page[start:][:keySize]
	e.Value = page[start+keySize:][:valueSize]
	return e, true
}

// ListsBuckets tells from the head of a page and its first element whether it is the root of a transaction.
func ListsBuckets(page []byte) bool {
	if len(page) < PageHead+ElementSize {
		return false
	}
	head := DecodeHead(page)
	return head.Kind == Leaf && head.Elements > 0 && binary.LittleEndian.Uint32(page[PageHead:]) == 1
}
