package backup

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// largestWindow is how much memory a compressed file may ask for.
const largestWindow = 128 << 20

// compressions are what people compress files with. Each is recognised by how its files begin.
var compressions = []struct {
	magic string
	open  func(io.Reader) (io.Reader, error)
}{
	{"\x1f\x8b", func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) }},
	{"\x28\xb5\x2f\xfd", openZstd},
	{"\xfd7zXZ\x00", func(r io.Reader) (io.Reader, error) { return xz.ReaderConfig{DictCap: largestWindow}.NewReader(r) }},
	{"BZh", func(r io.Reader) (io.Reader, error) { return bzip2.NewReader(r), nil }},
	{"\x78\x9c", func(r io.Reader) (io.Reader, error) { return zlib.NewReader(r) }},
}

// openZstd starts no goroutines, so nothing has to be closed.
func openZstd(r io.Reader) (io.Reader, error) {
	return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(largestWindow))
}

// mostLayers is how often a file may be packed into another one.
const mostLayers = 4

// Limits for what comes out of a packed file. They go by its content, because a ratio would depend on the packer: gzip makes
// zeros 229 to 1,030 times smaller, and zstd shrinks a real database of free pages further than that.
const (
	// LargestFile is the limit for any content.
	LargestFile = 64 << 30
	// mostUndeclared is the limit for content that doesn't state its size. It has room for a database at etcd's default quota
	// whose first page is damaged.
	mostUndeclared = 2<<30 + growth
)

// Unpack reads through encryption and compressions, which it recognises by content. packed is false if there
// are none. The name is for errors.
func Unpack(ctx context.Context, name string, r io.Reader, identity string) (_ *bufio.Reader, packed bool, err error) {
	return unpackWithin(ctx, name, r, identity, mostUndeclared)
}

func unpackWithin(ctx context.Context, name string, r io.Reader, identity string, undeclared int64) (*bufio.Reader, bool, error) {
	var innermost *bounded
	for range mostLayers {
		in := bufio.NewReaderSize(r, 64<<10)
		head, err := in.Peek(tarHead)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, false, unpackError(ctx, name, err)
		}
		out, err := openLayer(ctx, name, in, head, identity)
		if err != nil {
			return nil, false, err
		}
		if out == nil && innermost == nil {
			return in, false, nil
		}
		if out == nil {
			innermost.limit = findLimit(head, undeclared)
			return in, true, nil
		}
		innermost = &bounded{ctx: ctx, name: name, r: out, limit: LargestFile}
		r = innermost
	}
	return nil, false, lab.Failf("snapshot %s is packed more than %d times. Unpack it first", name, mostLayers-1)
}

// openLayer decrypts or decompresses a stream that begins with head. It returns nil if the stream is plain.
func openLayer(ctx context.Context, name string, r io.Reader, head []byte, identity string) (io.Reader, error) {
	if bytes.HasPrefix(head, []byte(ageMagic)) {
		return decrypt("snapshot", name, r, identity)
	}
	for _, c := range compressions {
		if !bytes.HasPrefix(head, []byte(c.magic)) {
			continue
		}
		out, err := c.open(r)
		if err != nil {
			return nil, unpackError(ctx, name, err)
		}
		return out, nil
	}
	return nil, nil
}

// findLimit returns how long content that begins with head may be.
func findLimit(head []byte, undeclared int64) int64 {
	if isTar(head) {
		return LargestFile // It states the size of each file.
	}
	declared, _ := datadir.DatabaseSize(head)
	return min(declared+undeclared, LargestFile)
}

// bounded reads what comes out of a packed file. It stops when ctx ends, and refuses a file that was made to fill a disk.
type bounded struct {
	ctx   context.Context
	name  string
	r     io.Reader
	limit int64
	read  int64
}

func (b *bounded) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := b.r.Read(p)
	b.read += int64(n)
	if b.read > b.limit {
		return 0, refuseBomb(b.name, b.limit)
	}
	return n, err
}

func refuseBomb(name string, limit int64) error {
	return lab.Failf("snapshot %s unpacks to more than %s, which looks like a decompression bomb. If you trust it, unpack it yourself",
		name, lab.Bytes(limit).Rounded())
}

// FindSpareRoom returns how much may be unpacked into a directory. A tenth of its free space stays for other programs.
func FindSpareRoom(dir string) (int64, error) {
	free, err := lab.ReadFreeSpace(dir)
	return free - free/10, err
}

// unpackError says that a packed file can't be read, unless err says more.
func unpackError(ctx context.Context, name string, err error) error {
	if refused := (*lab.Failure)(nil); ctx.Err() != nil || errors.As(err, &refused) {
		return err
	}
	return notWhole("snapshot", name, err)
}
