package backup

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"
)

// A sample is the part of an index from which pruning learns whether one snapshot continues another, and whether keys
// were lost in between. It has hashes instead of names, and leaves out leased keys, which expire by design.
type sample struct {
	// Salt identifies the hash function. Samples with different salts can't be compared.
	Salt      uint64   `json:"salt"`
	Revision  int64    `json:"revision"`
	Addresses []string `json:"addresses"`        // the client URLs of the members
	Former    []string `json:"former,omitempty"` // the IDs that the cluster had before etcdrill restored it

	Count  int64               `json:"count"`  // of all unleased keys
	Keys   records[sampledKey] `json:"keys"`   // sorted by Name
	Limits [rankings]uint64    `json:"limits"` // Keys has every key with a rank up to one of these

	Prefixes records[sampledPrefix] `json:"prefixes"` // sorted by Name
	Unlisted int64                  `json:"unlisted"` // a prefix that is missing from Prefixes has at most so many keys
}

type sampledKey struct {
	Name              uint64
	Created, Modified int64
	Value             uint8 // enough bits to tell most twin clusters apart, and too few to guess a password
}

type sampledPrefix struct {
	Name       uint64
	Count      int64
	Oldest     int64 // the lowest create revision among its keys
	IsTopLevel bool
}

// A ranking is an order of keys. A sample has the first keys in each ranking. Since anybody can compute a key's rank,
// a sample also shows that certain keys were absent.
type ranking int

const (
	byName    ranking = iota // a uniform sample, to estimate how many keys are gone
	byRecency                // prefers recent changes, in which two clones of a cluster differ
	byAge                    // the keys that a later snapshot most likely still has
	rankings
)

func (r ranking) size() int {
	return [rankings]int{byName: 512, byRecency: 256, byAge: 16}[r]
}

func (r ranking) rank(k sampledKey, revision int64) uint64 {
	switch r {
	case byRecency:
		age := min(revision-k.Modified+1, math.MaxUint32)
		return (k.Name >> 32) * uint64(age)
	case byAge:
		return uint64(k.Modified)<<8 | k.Name>>56
	default:
		return k.Name
	}
}

// findLimit returns the rank of the last key that fits into the sample.
func (r ranking) findLimit(keys []sampledKey, revision int64) uint64 {
	size := r.size()
	if len(keys) <= size {
		return math.MaxUint64
	}
	lowest := slices.Repeat([]uint64{math.MaxUint64}, size)
	for _, k := range keys {
		if rank := r.rank(k, revision); rank < lowest[size-1] {
			i, _ := slices.BinarySearch(lowest, rank)
			lowest = slices.Insert(lowest[:size-1], i, rank)
		}
	}
	return lowest[size-1]
}

// selects tells whether the sample has a key, provided that the snapshot has it.
func (s *sample) selects(k sampledKey) bool {
	for r := range rankings {
		if r.rank(k, s.Revision) <= s.Limits[r] {
			return true
		}
	}
	return false
}

func (s *sample) findKey(name uint64) (k sampledKey, found bool) {
	i, found := slices.BinarySearchFunc(s.Keys, name, func(k sampledKey, name uint64) int { return cmp.Compare(k.Name, name) })
	if !found {
		return k, false
	}
	return s.Keys[i], true
}

// hasKey tells whether the sample has a key in any version. A key that was deleted and created again is another key.
func (s *sample) hasKey(k sampledKey) bool {
	own, found := s.findKey(k.Name)
	return found && own.Created == k.Created
}

func (s *sample) findPrefix(name uint64) (p sampledPrefix, found bool) {
	i, found := slices.BinarySearchFunc(s.Prefixes, name, func(p sampledPrefix, name uint64) int { return cmp.Compare(p.Name, name) })
	if !found {
		return p, false
	}
	return s.Prefixes[i], true
}

// nameHasher hashes the names of keys and prefixes with a salt.
type nameHasher struct{ buffer []byte }

func newNameHasher(salt string) *nameHasher {
	sum := sha256.Sum256([]byte(salt))
	return &nameHasher{buffer: sum[:saltSize]}
}

const saltSize = 16

func (h *nameHasher) hash(name []byte) uint64 {
	h.buffer = append(h.buffer[:saltSize], name...)
	sum := sha256.Sum256(h.buffer)
	return binary.BigEndian.Uint64(sum[:])
}

// records is a list of fixed-size records, which JSON has as one base64 string.
type records[T any] []T

func (p records[T]) MarshalJSON() ([]byte, error) {
	data, err := binary.Append([]byte{}, binary.BigEndian, []T(p))
	if err != nil {
		return nil, err
	}
	return json.Marshal(data)
}

func (p *records[T]) UnmarshalJSON(text []byte) error {
	var data []byte
	if err := json.Unmarshal(text, &data); err != nil {
		return err
	}
	*p = make([]T, len(data)/binary.Size(new(T)))
	_, err := binary.Decode(data, binary.BigEndian, []T(*p))
	return err
}
