// Package ondisk decodes the units of etcd's files: frames of the WAL, and pages of the database.
//
// Its input may be damaged in any way. etcd's own decoders panic or loop on that. These never do, and allocate
// no more than a small multiple of what they are given.
package ondisk

import (
	"encoding/binary"
	"hash/crc32"

	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"google.golang.org/protobuf/proto"
)

// FrameHead is the size of what precedes each record of a WAL: its length in 56 bits, and the length of its padding.
const FrameHead = 8

// Frame says how long a record of a WAL is. The zero Frame is the unused rest of a file.
type Frame struct{ Length, Padding int64 }

// Size is the number of bytes up to the next frame.
func (f Frame) Size() int64 { return FrameHead + f.Length + f.Padding }

// DecodeFrame reads the head of a frame. It is not ok if etcd can't have written it.
func DecodeFrame(head []byte) (f Frame, ok bool) {
	const (
		padded        = 0x80
		largestRecord = 128 << 20 // etcd advises requests of at most 10 MiB
	)
	if len(head) < FrameHead {
		return f, false
	}

	f.Length = int64(binary.LittleEndian.Uint64(head) & (1<<56 - 1))
	switch mark := head[FrameHead-1]; {
	case mark&^7 == padded:
		f.Padding = int64(mark & 7)
	case mark != 0:
		return f, false
	}
	return f, f.Length > 0 && f.Length <= largestRecord && f.Size()%8 == 0
}

// DecodeRecord decodes the frame at the start of data. It returns nil if there is none, and doesn't verify the checksum.
func DecodeRecord(data []byte) (*walpb.Record, Frame) {
	const (
		typeField = 0x08
		lastType  = 5
	)
	f, ok := DecodeFrame(data)
	if !ok || f.Size() > int64(len(data)) || data[FrameHead] != typeField {
		return nil, Frame{}
	}

	r := &walpb.Record{}
	err := proto.Unmarshal(data[FrameHead:][:f.Length], r)
	if err != nil || r.GetType() < 1 || r.GetType() > lastType {
		return nil, Frame{}
	}
	return r, f
}

// Checksum continues the checksum of a WAL. That of each record covers all records before it.
func Checksum(previous uint32, data []byte) uint32 {
	return crc32.Update(previous, crc32.MakeTable(crc32.Castagnoli), data)
}
