package datadir

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
)

// storedDatabase reads single pages of a member's database on its host. So a few reads tell what
// was written last, however large the database is.
type storedDatabase struct {
	read     func(offset, length int64) ([]byte, error)
	pageSize int64
	size     int64  // in bytes
	last     uint64 // transaction
	root     uint64 // its page with the list of buckets
	upTo     []byte // if it is set, walk leaves out greater keys
	pages    map[uint64][]byte
}

// Damaged pages may lead in a circle, or claim to be as large as the disk.
const (
	deepest     = 20
	largestItem = 512 << 20
)

// openStoredDatabase opens the database of a member. If that runs, its pages may change, see DatabaseMembers.
func openStoredDatabase(ctx context.Context, m *lab.Node) (*storedDatabase, error) {
	return openDatabaseFile(ctx, m, DatabasePath(m.Etcd.DataDir))
}

func openDatabaseFile(ctx context.Context, m *lab.Node, file string) (*storedDatabase, error) {
	return openPages(func(offset, length int64) ([]byte, error) {
		const block = 512 // divides all sizes of pages
		out, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"dd", "if=" + file, "bs=" + strconv.Itoa(block),
			"skip=" + strconv.FormatInt(offset/block, 10), "count=" + strconv.FormatInt(length/block, 10)}})
		if err != nil {
			return nil, fmt.Errorf("database of %s: %w", m.Name, err)
		}
		return out.Stdout, nil
	})
}

// StoredRevision reads the revision of the database in a data directory that no member uses now. That
// is quick. The log of a member that was killed may have more.
func StoredRevision(ctx context.Context, m *lab.Node, dir string) (int64, error) {
	return SnapshotRevision(ctx, m, DatabasePath(dir))
}

// ExpectStored lets timeouts grow with the databases of members that can't be asked for their
// status, see lab.Cluster.ExpectData. A database that can't be read adds no time.
func ExpectStored(ctx context.Context, c *lab.Cluster, nodes ...*lab.Node) {
	for _, m := range nodes {
		if d, err := openStoredDatabase(ctx, m); err == nil {
			c.ExpectData(d.size)
		}
	}
}

// openPages finds the last transaction that was written to its end, as bolt does.
func openPages(read func(offset, length int64) ([]byte, error)) (*storedDatabase, error) {
	head, err := read(0, 2*ondisk.LargestPage)
	if err != nil {
		return nil, err
	}
	metas := ReadMetas(head)
	if len(metas) == 0 {
		return nil, errNoDatabase
	}
	m := metas[0]
	ahead := &readAhead{fetch: read, head: extent{data: head}}
	return &storedDatabase{read: ahead.read, pages: map[uint64][]byte{}, pageSize: int64(m.PageSize),
		size: int64(m.PageSize * m.Pages), last: m.Transaction, root: m.Root}, nil
}

// Meta is one of the two pages at which a database begins: one for each of the last two transactions.
type Meta struct{ PageSize, Pages, Root, Transaction uint64 }

// ReadMetas returns the valid ones in the first 128 KiB of a database, the newest first.
func ReadMetas(head []byte) (out []Meta) {
	const smallestPage = 512
	for at := uint64(0); at <= min(ondisk.LargestPage, uint64(len(head))) && len(out) < 2; at = max(smallestPage, 2*at) {
		page, le := head[at:], binary.LittleEndian
		if _, ok := DatabaseSize(page); !ok {
			continue
		}
		m := Meta{uint64(le.Uint32(page[metaAt+8:])), le.Uint64(page[metaPages:]), le.Uint64(page[metaAt+16:]), le.Uint64(page[metaPages+8:])}
		if m.PageSize >= smallestPage && m.PageSize <= ondisk.LargestPage && (at == 0 || at == m.PageSize) {
			out = append(out, m)
		}
	}
	if len(out) == 2 && out[0].Transaction < out[1].Transaction {
		out[0], out[1] = out[1], out[0]
	}
	return out
}

var errNoDatabase = errors.New("it doesn't start with a database header")

// errDamagedPage means that a database can't be read with storedDatabase.
var errDamagedPage = errors.New("a database page is corrupt")

// IsDamage tells that a read has failed because of what the database has in it, and not because of its host.
func IsDamage(err error) bool { return errors.Is(err, errNoDatabase) || errors.Is(err, errDamagedPage) }

// find finds the record of a bucket. It returns nil if there is none.
func (d *storedDatabase) find(bucket string) (record []byte, err error) {
	_, err = d.walk(d.root, nil, 0, func(key, value []byte) bool {
		if string(key) == bucket {
			record = bytes.Clone(value)
		}
		return record == nil
	})
	if err == nil && record != nil && len(record) < ondisk.BucketHead {
		err = errDamagedPage
	}
	return record, err
}

// backwards calls do with the elements of a bucket, the last one first, until it returns false.
func (d *storedDatabase) backwards(bucket string, do func(key, value []byte) bool) error {
	record, err := d.find(bucket)
	if err != nil || record == nil {
		return err
	}
	return d.elements(record, do)
}

// elements is backwards for the record of a bucket.
func (d *storedDatabase) elements(record []byte, do func(key, value []byte) bool) error {
	// A small bucket is in its record: then it has no page.
	_, err := d.walk(binary.LittleEndian.Uint64(record), record[ondisk.BucketHead:], 0, do)
	return err
}

// walk calls do with the elements below a page, the last one first. It returns false if do did.
func (d *storedDatabase) walk(id uint64, page []byte, depth int, do func(key, value []byte) bool) (more bool, err error) {
	if depth > deepest {
		return false, errDamagedPage
	}
	if id != 0 {
		if page, err = d.page(id); err != nil {
			return false, err
		}
	}
	node := ondisk.DecodeNode(page, 0)
	if !node.Complete {
		return false, errDamagedPage
	}
	for _, e := range slices.Backward(node.Elements) {
		switch {
		case d.upTo != nil && bytes.Compare(e.Key, d.upTo) > 0:
			continue
		case node.IsLeaf:
			more = do(e.Key, e.Value)
		default:
			more, err = d.walk(e.Child, nil, depth+1, do)
		}
		if err != nil || !more {
			return false, err
		}
	}
	return true, nil
}

// page reads a page with all that belong to it.
func (d *storedDatabase) page(id uint64) (page []byte, err error) {
	if page = d.pages[id]; page != nil {
		return page, nil
	}
	defer func() {
		const most = 16 // the first ones are near the root, and each costs a round trip
		if err == nil && len(d.pages) < most && len(page) <= ondisk.LargestPage {
			d.pages[id] = page
		}
	}()
	if page, err = d.read(int64(id)*d.pageSize, d.pageSize); err != nil {
		return nil, err
	}
	head := ondisk.DecodeHead(page)
	if head.ID != id {
		return nil, errDamagedPage
	}
	size := int64(head.Span) * d.pageSize
	switch {
	case size > largestItem:
		return nil, errDamagedPage
	case size > d.pageSize:
		return d.read(int64(id)*d.pageSize, size)
	}
	return page, nil
}

// applied is the index of the last entry of the log that is in the database.
func (d *storedDatabase) applied() (index uint64, err error) {
	err = d.backwards("meta", func(key, value []byte) bool {
		if string(key) == "consistent_index" && len(value) == 8 {
			index = binary.BigEndian.Uint64(value)
		}
		return index == 0
	})
	return index, err
}

// revision is the last one that is in the database, see FileRevision.
func (d *storedDatabase) revision() (revision int64, err error) {
	revision = 1
	err = d.backwards("key", func(rev, _ []byte) bool {
		revision = max(revision, revisionOf(rev))
		return false
	})
	if err != nil {
		return 0, err
	}
	err = d.backwards("meta", func(key, value []byte) bool {
		if string(key) == "finishedCompactRev" {
			revision = max(revision, revisionOf(value))
		}
		return true
	})
	return revision, err
}

// SnapshotRevision is StoredRevision for a snapshot file on the host of a node.
func SnapshotRevision(ctx context.Context, m *lab.Node, file string) (int64, error) {
	d, err := openDatabaseFile(ctx, m, file)
	if err != nil {
		return 0, err
	}
	return d.revision()
}
