package datadir

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"hash/fnv"
	"io"
	"os"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// VerifySnapshot verifies that a snapshot is complete and that its checksum is valid,
// which `etcdutl snapshot status` doesn't do (FE9). It returns the SHA-256 and the
// size of the whole file. It returns a *lab.Failure that describes what is wrong. The
// only full proof is a restore.
func VerifySnapshot(name string, r io.Reader) (sum string, size int64, err error) {
	refuse := func(want, format string, args ...any) (string, int64, error) {
		return "", 0, &lab.Failure{What: "snapshot " + name, Want: want, Got: fmt.Sprintf(format, args...)}
	}
	head := make([]byte, tarMagicAt+len(tarMagic))
	n, err := io.ReadFull(r, head)
	head = head[:n]
	switch {
	case n == 0 && errors.Is(err, io.EOF):
		return refuse("a database", "an empty file")
	case err != nil && !errors.Is(err, io.ErrUnexpectedEOF):
		return "", 0, fmt.Errorf("snapshot %s: %w", name, err)
	}
	for _, f := range wrapped {
		if bytes.HasPrefix(head, []byte(f.magic)) {
			return refuse("a database", "%s", f.what)
		}
	}
	if IsTar(head) {
		return refuse("a database", "a tar archive: unpack it first, with tar")
	}
	need, known := DatabaseSize(head)
	if n >= HeadSize && !known {
		return refuse("a database", "a file whose first page is damaged, or something else altogether")
	}
	h, total, trailer, err := sumBefore(io.MultiReader(bytes.NewReader(head), r))
	if err != nil {
		return "", 0, fmt.Errorf("snapshot %s: %w", name, err)
	}
	switch {
	case !known:
		return refuse("a database", "%d bytes, too few for a database: it is truncated, or something else", total)
	case total < need:
		return refuse(fmt.Sprintf("%d bytes of database and a trailer", need), "%d bytes: it is truncated", total)
	case total%512 == 0:
		return "", 0, NoChecksum{&lab.Failure{What: "snapshot " + name, Want: "a SHA-256 trailer after the database (size mod 512 = 32)",
			Got: fmt.Sprintf("%d bytes: a copy of a member's database file, or the trailer is truncated", total)}}
	case total%512 != sha256.Size:
		return refuse("a SHA-256 trailer after the database (size mod 512 = 32)", "%d bytes: the trailer is truncated", total)
	case !bytes.Equal(h.Sum(nil), trailer):
		return refuse("a valid SHA-256 trailer", "a different checksum: the file is damaged")
	}
	h.Write(trailer)
	return hex.EncodeToString(h.Sum(nil)), total, nil
}

// NoChecksum is the failure of a whole database that lacks the checksum of a snapshot, such as a copy
// of member/snap/db. Its values can't be verified.
type NoChecksum struct{ *lab.Failure }

func (n NoChecksum) Unwrap() error { return n.Failure }

// VerifyFile is VerifySnapshot of a file of this machine.
func VerifyFile(name, file string) (sum string, size int64, err error) {
	f, err := os.Open(file)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	return VerifySnapshot(name, f)
}

// VerifyCopy verifies the pages of a copied database file, which has no checksum. Its
// values can't be verified, and it lacks writes that were only in the member's WAL
// (FE10).
func VerifyCopy(name, file string) error {
	refuse := func(want, format string, args ...any) error {
		return &lab.Failure{What: "copy of a database " + name, Want: want, Got: fmt.Sprintf(format, args...)}
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	head := make([]byte, HeadSize)
	if _, err := f.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	size, known := DatabaseSize(head)
	switch {
	case !known:
		return refuse("a database", "%d bytes that don't start like one", info.Size())
	case info.Size() < size:
		return refuse(fmt.Sprintf("%d bytes of database", size), "%d bytes: it is truncated", info.Size())
	}
	if _, _, err := VerifySnapshot(name, f); err == nil {
		return refuse("a file without a trailer", "a snapshot, whose SHA-256 trailer is valid: restore it as one")
	}
	if err := CheckPages(file); err != nil {
		return refuse("a database whose pages are intact", "%s", strings.ReplaceAll(err.Error(), file, name))
	}
	return nil
}

// wrapped are files that may contain a snapshot.
var wrapped = []struct{ magic, what string }{
	{"\x1f\x8b", "a gzip file: unpack it first, with gunzip"},
	{"\x28\xb5\x2f\xfd", "a zstd file: unpack it first, with unzstd"},
	{"age-encryption.org/", "an encrypted file (age): decrypt it first"},
	{"Salted__", "an encrypted file (openssl): decrypt it first"},
	{"BZh", "a bzip2 file: unpack it first, with bunzip2"},
	{"\xfd7zXZ", "an xz file: unpack it first, with unxz"},
	{"PK\x03\x04", "a zip file: unpack it first, with unzip"},
	{"SQLite format 3", "an SQLite database, which some k3s and k0s clusters use instead of etcd"},
}

// A tar archive has its magic in the head of its first file.
const (
	tarMagicAt = 257
	tarMagic   = "ustar"
)

// Of bolt's first page: a head of 16 bytes, then the meta record, whose fields
// are magic, version, page size, flags (4 bytes each), root and its sequence,
// free list, number of pages, transaction, and the FNV-1a of all that (8 each).
const (
	metaAt    = 16
	metaPages = metaAt + 16 + 3*8
	metaSum   = metaPages + 2*8
	boltMagic = 0xED0CDAED

	// HeadSize is how many bytes DatabaseSize needs.
	HeadSize = metaSum + 8
)

// IsTar tells from the beginning of a file whether it is a tar archive.
func IsTar(head []byte) bool {
	return len(head) > tarMagicAt && bytes.HasPrefix(head[tarMagicAt:], []byte(tarMagic))
}

// DatabaseSize reads from the beginning of a database how many bytes it has. It needs the first HeadSize
// bytes. False: it is no database, or damaged there.
func DatabaseSize(head []byte) (int64, bool) {
	if len(head) < HeadSize || binary.LittleEndian.Uint32(head[metaAt:]) != boltMagic {
		return 0, false
	}
	h := fnv.New64a()
	h.Write(head[metaAt:metaSum])
	if h.Sum64() != binary.LittleEndian.Uint64(head[metaSum:]) {
		return 0, false
	}
	page, pages := binary.LittleEndian.Uint32(head[metaAt+8:]), binary.LittleEndian.Uint64(head[metaPages:])
	return int64(page) * int64(pages), true
}

// sumBefore hashes a stream but for its last 32 bytes, which it returns.
func sumBefore(r io.Reader) (h hash.Hash, total int64, last []byte, err error) {
	h = sha256.New()
	buf := make([]byte, 256<<10)
	kept := 0 // bytes at the front of buf that may be the last ones
	for {
		n, err := r.Read(buf[kept:])
		total += int64(n)
		n += kept
		if n > sha256.Size {
			h.Write(buf[:n-sha256.Size])
			copy(buf, buf[n-sha256.Size:n])
			n = sha256.Size
		}
		kept = n
		if errors.Is(err, io.EOF) {
			return h, total, buf[:kept], nil
		}
		if err != nil {
			return nil, total, nil, err
		}
	}
}
