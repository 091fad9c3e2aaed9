package waltail

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"go.etcd.io/etcd/server/v3/storage/wal"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
)

const (
	// Reads begin small, and grow while they are filled with records.
	smallestRead = 16 << 10
	largestRead  = 4 << 20
	// sampleBudget limits the bytes that one sample reads of a WAL.
	sampleBudget = 64 << 20
	// overlapBytes are read again each time. If they differ, the WAL was replaced or cut off.
	overlapBytes = 256
	// shownSpans is how much of a log is journaled.
	shownSpans = 8
)

var (
	errBehind  = errors.New("it grows faster than it is read")
	errDamaged = errors.New("it has a damaged record")
)

// reader follows one member's WAL.
type reader struct {
	member string
	dir    directory
	err    error // err is from the last catchUp.

	file     string
	offset   int64
	overlap  []byte // overlap has the bytes before offset.
	checksum uint32
	log      raftLog
}

func (r *reader) tail() lab.LogTail {
	if r.err != nil {
		return lab.LogTail{Member: r.member, Error: r.err.Error()}
	}
	spans := r.log.spans[max(0, len(r.log.spans)-shownSpans):]
	return lab.LogTail{Member: r.member, Spans: slices.Clone(spans), Commit: r.log.commit, Applied: r.log.applied}
}

// catchUp reads the records that were appended since the last call.
func (r *reader) catchUp(ctx context.Context) error {
	size := int64(smallestRead)
	for total := int64(0); total < sampleBudget; total += size {
		data, err := r.readNew(ctx, size)
		if err != nil {
			return err
		}
		rest := r.consume(data)
		isEndOfFile := int64(len(data)) < size
		frame, hasFrame := ondisk.DecodeFrame(rest)
		isCutShort := len(rest) < ondisk.FrameHead || hasFrame && frame.Size() > int64(len(rest))

		switch {
		case isEndOfFile && len(rest) == 0: // etcd truncates a file before it begins the next one.
			if found, err := r.openNext(ctx); !found {
				return err
			}
		case isEndOfFile && isCutShort:
			return nil
		case isCutShort:
			size = max(min(4*size, largestRead), frame.Size())
		case hasFrame:
			return r.checkDamage(ctx, rest, frame)
		default:
			return nil
		}
	}
	return errBehind
}

// readNew reads from offset on. If the WAL is another one than before, it starts over and returns nothing.
func (r *reader) readNew(ctx context.Context, size int64) ([]byte, error) {
	if r.file == "" {
		return nil, nil
	}
	overlap := int64(len(r.overlap))
	data, err := r.dir.read(ctx, r.file, r.offset-overlap, overlap+size)
	if err != nil {
		return nil, err
	}
	if len(data) == 0 || !bytes.HasPrefix(data, r.overlap) {
		*r = reader{member: r.member, dir: r.dir}
		return nil, nil
	}
	return data[overlap:], nil
}

// checkDamage tells a damaged record from one that etcd is still writing: it stays as it is, although another one follows.
func (r *reader) checkDamage(ctx context.Context, rest []byte, frame ondisk.Frame) error {
	if _, isFollowed := ondisk.DecodeFrame(rest[frame.Size():]); !isFollowed {
		return nil
	}
	again, err := r.dir.read(ctx, r.file, r.offset, frame.Size())
	if bytes.Equal(again, rest[:frame.Size()]) {
		return errDamaged
	}
	return err
}

// openNext goes to the next file, if there is one and the present one has not grown meanwhile.
func (r *reader) openNext(ctx context.Context) (found bool, err error) {
	names, err := r.dir.list(ctx)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".wal") || name <= r.file })
	if err != nil || len(names) == 0 {
		return false, err
	}
	if r.file != "" {
		if more, err := r.dir.read(ctx, r.file, r.offset, 1); err != nil || len(more) > 0 {
			return false, err
		}
	}
	next := slices.Min(names)
	if head, err := r.dir.read(ctx, next, 0, 1); err != nil || len(head) == 0 {
		return false, err
	}
	r.file = next
	r.offset = 0
	r.overlap = nil
	return true, nil
}

// consume takes the complete records whose checksums are right, and returns what follows them.
func (r *reader) consume(data []byte) (rest []byte) {
	rest = data
	for {
		record, frame := ondisk.DecodeRecord(rest)
		if record == nil {
			break
		}
		isIntact := record.GetType() == wal.CrcType || ondisk.Checksum(r.checksum, record.Data) == record.GetCrc()
		if !isIntact || r.log.addRecord(record) != nil {
			break
		}
		r.checksum = record.GetCrc()
		rest = rest[frame.Size():]
	}
	taken := len(data) - len(rest)
	r.offset += int64(taken)
	r.overlap = append(r.overlap, data[max(0, taken-overlapBytes):taken]...)
	r.overlap = r.overlap[max(0, len(r.overlap)-overlapBytes):]
	return rest
}
