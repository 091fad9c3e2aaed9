package ondisk

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/metrics"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
)

// checkAllocations fails if decode allocates much more than it is given. The counter is that of the process,
// so one quiet try of three is enough.
func checkAllocations(t *testing.T, input []byte, decode func()) {
	t.Helper()
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	var used uint64
	for range 3 {
		metrics.Read(sample)
		before := sample[0].Value.Uint64()
		decode()
		metrics.Read(sample)
		used = sample[0].Value.Uint64() - before
		if used <= uint64(8*len(input)+256<<10) {
			return
		}
	}
	t.Fatalf("%d bytes were allocated for an input of %d", used, len(input))
}

// addMutations seeds a fuzzer with a sound input and damaged copies of it, which plain `go test` runs too.
func addMutations(f *testing.F, sound []byte) {
	f.Helper()
	f.Add(sound)
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		damaged := bytes.Clone(sound)
		damaged[random.IntN(min(len(sound), 64))] = byte(random.Uint32())
		f.Add(damaged[:len(damaged)-random.IntN(2)*random.IntN(len(damaged))])
	}
}

func FuzzDecodeRecord(f *testing.F) {
	sound := []byte("\x0b\x00\x00\x00\x00\x00\x00\x85\x08\x02\x10\x07\x1a\x05first\x00\x00\x00\x00\x00")
	if r, frame := DecodeRecord(sound); string(r.GetData()) != "first" || frame.Size() != int64(len(sound)) {
		f.Fatalf("decoded %v, %v", r, frame)
	}
	addMutations(f, sound)

	f.Fuzz(func(t *testing.T, data []byte) {
		checkAllocations(t, data, func() { DecodeRecord(data) })
		r, frame := DecodeRecord(data)
		if r != nil && (frame.Length == 0 || !bytes.Contains(data[:frame.Size()], r.Data)) {
			t.Fatalf("%v is not in its frame %v", r, frame)
		}
	})
}

// makePages returns the pages that bbolt writes for a tree with a branch.
func makePages(f *testing.F) [][]byte {
	f.Helper()
	const size = 1024
	path := filepath.Join(f.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: size, NoSync: true})
	if err != nil {
		f.Fatal(err)
	}
	filled := db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucket([]byte("key"))
		for i := 0; i < 12 && err == nil; i++ {
			err = b.Put([]byte{byte(i)}, bytes.Repeat([]byte("v"), 100))
		}
		return err
	})
	data, err := os.ReadFile(path)
	if err := errors.Join(err, filled, db.Close()); err != nil {
		f.Fatal(err)
	}
	return slices.DeleteFunc(slices.Collect(slices.Chunk(data, size)), func(page []byte) bool { return !DecodeHead(page).IsNode() })
}

func FuzzDecodeNode(f *testing.F) {
	for _, page := range makePages(f) {
		if n := DecodeNode(page, 0); !n.Intact {
			f.Fatalf("a page of bbolt is not intact: %+v", n)
		}
		addMutations(f, page)
	}

	f.Fuzz(func(t *testing.T, page []byte) {
		checkAllocations(t, page, func() { DecodeNode(page, 0) })
		ListsBuckets(page)
		end := int64(0)
		for _, e := range DecodeNode(page, 0).Elements {
			if e.At <= end || !bytes.HasPrefix(page[e.At:], e.Value) {
				t.Fatalf("%+v overlaps the element before it, or is not where it says", e)
			}
			end = e.At + int64(len(e.Value))
		}
	})
}
