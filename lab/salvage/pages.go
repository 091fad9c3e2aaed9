package salvage

import (
	"bytes"
	"encoding/binary"

	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// bbolt never sees the input: on damaged pages it panics in goroutines of its own, or loops.
// The layout of a page is described in package datadir.
const (
	pageHead     = 16
	elementSize  = 16
	bucketHead   = 16
	branchPage   = 1
	leafPage     = 2
	freelistPage = 0x10
	sectorSize   = 512
	largestPage  = 64 << 10
	largestNode  = 256 << 20 // a page with those that continue it
	deepestTree  = 20
)

func readMetas(f *file) []datadir.Meta { return datadir.ReadMetas(f.read(0, 2*largestPage)) }

// element is a key with its value, or in a branch with the page below it.
type element struct {
	key, value []byte
	child      uint64
	at         int64 // of the value in the file
	bucket     bool
}

// node is a decoded page.
type node struct {
	leaf     bool
	elements []element
	// whole says that it is laid out as bbolt does it: sorted, without gaps, and with zeros after the
	// end. A torn page rarely is. If it is not whole, elements are those that can be read.
	whole bool
}

func decodeNode(page []byte, at int64) (n node) {
	if len(page) < pageHead {
		return n
	}
	le := binary.LittleEndian
	flags, count := le.Uint16(page[8:]), int(le.Uint16(page[10:]))
	next := pageHead + count*elementSize
	if flags != leafPage && flags != branchPage || next > len(page) {
		return n
	}
	n.leaf, n.whole = flags == leafPage, true
	for i := range count {
		head := page[pageHead+i*elementSize:]
		from, keySize, valueSize := int(le.Uint32(head)), int(le.Uint32(head[4:])), 0
		e := element{child: le.Uint64(head[8:])}
		if n.leaf {
			e, from, keySize, valueSize = element{bucket: from&1 == 1}, keySize, int(le.Uint32(head[8:])), int(le.Uint32(head[12:]))
		}
		from += pageHead + i*elementSize
		if from != next || keySize == 0 || from+keySize+valueSize > len(page) {
			n.whole = false
			return n
		}
		next = from + keySize + valueSize
		e.key, e.value, e.at = page[from:from+keySize], page[from+keySize:next], at+int64(from+keySize)
		n.whole = n.whole && (i == 0 || bytes.Compare(n.elements[i-1].key, e.key) < 0)
		n.elements = append(n.elements, e)
	}
	n.whole = n.whole && len(bytes.TrimRight(page[next:], "\x00")) == 0
	return n
}

// tree reads the pages of one transaction.
type tree struct {
	file *file
	datadir.Meta
	used   map[uint64]bool
	budget int64 // bytes that may still be read, since damaged pages may claim any size
	own    bool  // a replay has just written it, so whatever looks like a page within a value is that value
}

func newTree(f *file, m datadir.Meta) *tree {
	return &tree{file: f, Meta: m, used: map[uint64]bool{}, budget: 4*f.size + largestPage}
}

// newScan reads all pages of a file, whatever its meta pages say.
func newScan(f *file, pageSize uint64) *tree {
	return newTree(f, datadir.Meta{PageSize: pageSize, Pages: uint64(f.size)/pageSize + 1})
}

// read returns the page at a place, with those that continue it, and the number that it claims to have.
func (t *tree) read(place uint64) (n node, id, span uint64) {
	if place >= uint64(t.file.size)/t.PageSize+1 {
		return n, 0, 1
	}
	at := int64(place * t.PageSize)
	page := t.file.read(at, int64(t.PageSize))
	id, span = binary.LittleEndian.Uint64(page), 1+uint64(binary.LittleEndian.Uint32(page[12:]))
	size, flags := int64(span*t.PageSize), binary.LittleEndian.Uint16(page[8:])
	if flags != leafPage && flags != branchPage || size > min(largestNode, t.budget) {
		return n, 0, 1
	}
	if span > 1 {
		t.budget -= size
		page = t.file.read(at, size)
	}
	n = decodeNode(page, at)
	n.whole = n.whole && at+size <= t.file.size
	for i := uint64(1); i < span && n.whole && !t.own; i++ {
		n.whole = !isStrayPage(page[i*t.PageSize:][:t.PageSize], place+i)
	}
	return n, id, span
}

// isStrayPage tells whether an old or misplaced page is where a long one should continue. Both its number and its kind
// must fit, because the last few bytes of a value, with zeros after them, easily resemble one of the two.
func isStrayPage(page []byte, place uint64) bool {
	id, flags := binary.LittleEndian.Uint64(page), binary.LittleEndian.Uint16(page[8:])
	if id == place {
		return flags == branchPage || flags == leafPage || flags == freelistPage
	}
	return id > 1 && id < largestFile/uint64(len(page)) && decodeNode(page, 0).whole
}

// visitor is told the leaves of a bucket in order. If it rejects one, or a page is damaged, it is told the
// range of keys that is lost. An end that is nil is open.
type visitor struct {
	leaf func(elements []element) bool
	lost func(page uint64, from, before []byte)
}

// walkBucket reads the bucket that a record of the root describes. A small one is inside that record.
func (t *tree) walkBucket(e element, v visitor) {
	switch {
	case !e.bucket || len(e.value) < bucketHead:
		v.lost(t.Root, nil, nil)
	case binary.LittleEndian.Uint64(e.value) != 0:
		t.walk(binary.LittleEndian.Uint64(e.value), nil, nil, 0, v)
	default:
		if n := decodeNode(e.value[bucketHead:], e.at+bucketHead); !n.whole || !n.leaf || !v.leaf(n.elements) {
			v.lost(t.Root, nil, nil)
		}
	}
}

// walk reads a page and all below it. A branch has the first key of each child, which gives away old pages.
func (t *tree) walk(id uint64, from, before []byte, depth int, v visitor) {
	var n node
	if depth < deepestTree && id > 1 && id < t.Pages && !t.used[id] {
		var claimed, span uint64
		n, claimed, span = t.read(id)
		if last := len(n.elements) - 1; last < 0 {
			n.whole = n.whole && depth == 0 && n.leaf
		} else if from != nil && !bytes.Equal(n.elements[0].key, from) || before != nil && bytes.Compare(n.elements[last].key, before) >= 0 {
			n.whole = false
		}
		if n.whole = n.whole && claimed == id && id+span <= t.Pages; n.whole {
			t.used[id] = true
		}
	}
	if !n.whole || n.leaf && !v.leaf(n.elements) {
		v.lost(id, from, before)
		return
	}
	for i := 0; !n.leaf && i < len(n.elements); i++ {
		end := before
		if i+1 < len(n.elements) {
			end = n.elements[i+1].key
		}
		t.walk(n.elements[i].child, n.elements[i].key, end, depth+1, v)
	}
}

// isListOfBuckets looks at the head of a page and at its first element.
func isListOfBuckets(head []byte) bool {
	le := binary.LittleEndian
	return le.Uint16(head[8:]) == leafPage && le.Uint16(head[10:]) > 0 && le.Uint32(head[pageHead:]) == 1
}
