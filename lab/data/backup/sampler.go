package backup

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// A sample lists the largest prefixes, up to this depth.
const (
	mostPrefixes  = 1000
	deepestPrefix = 6
)

// addSample samples the data of a backup that is being saved. An automatic save gets no sample, because a repair is
// waiting for it.
func (b *Backup) addSample(e *lab.Env, file string, how Packing) error {
	if b.Before != "" {
		return nil
	}
	salt, err := how.salt()
	if err != nil {
		return err
	}
	known, err := Clusters(e.Cluster)
	if err != nil {
		return err
	}
	if b.sample, err = readSample(file, b.Data.Revision, salt); err != nil {
		return err
	}
	if i := slices.Index(known, b.Cluster); i >= 0 {
		b.sample.Former = known[:i]
	}
	return nil
}

// salt consists of the public keys. An encrypted file doesn't reveal them, so access to the store is not enough to
// test whether a sample has a certain name.
func (p Packing) salt() (string, error) {
	recipients, err := p.recipients()
	var keys []string
	for _, r := range recipients {
		keys = append(keys, fmt.Sprint(r))
	}
	slices.Sort(keys)
	return strings.Join(keys, " "), err
}

func readSample(file string, revision int64, salt string) (*sample, error) {
	members, err := datadir.FileMembers(file)
	if err != nil {
		return nil, err
	}
	sampler := newSampler(salt)
	if err := datadir.EachPresentKey(file, sampler.add); err != nil {
		return nil, err
	}

	s := sampler.finish(revision)
	for _, m := range members {
		s.Addresses = append(s.Addresses, m.ClientURLs...)
	}
	return s, nil
}

// A sampler makes a sample from all keys of a snapshot.
type sampler struct {
	hasher  *nameHasher
	keys    []sampledKey
	parents map[string]*sampledPrefix // counts each key once, under its longest prefix
}

func newSampler(salt string) *sampler {
	return &sampler{hasher: newNameHasher(salt), parents: map[string]*sampledPrefix{}}
}

func (s *sampler) add(k datadir.PresentKey) {
	if k.Lease != 0 || bytes.HasPrefix(k.Key, []byte(lab.OwnPrefix)) {
		return
	}
	name := s.hasher.hash(k.Key)
	s.keys = append(s.keys, sampledKey{Name: name, Created: k.Created, Modified: k.Modified, Value: uint8(etcd.Sum(k.Value) ^ name)})

	parent := k.Key[:bytes.LastIndexByte(k.Key, '/')+1]
	p := s.parents[string(parent)]
	if p == nil {
		p = &sampledPrefix{Oldest: k.Created}
		s.parents[string(parent)] = p
	}
	p.Count++
	p.Oldest = min(p.Oldest, k.Created)
}

func (s *sampler) finish(revision int64) *sample {
	out := &sample{Salt: s.hasher.hash(nil), Revision: revision, Count: int64(len(s.keys))}
	for r := range rankings {
		out.Limits[r] = r.findLimit(s.keys, revision)
	}
	for _, k := range s.keys {
		if out.selects(k) {
			out.Keys = append(out.Keys, k)
		}
	}
	slices.SortFunc(out.Keys, func(a, b sampledKey) int { return cmp.Compare(a.Name, b.Name) })

	prefixes := s.countPrefixes()
	out.Unlisted = findLargestUnlisted(prefixes)
	for name, p := range prefixes {
		if p.Count > out.Unlisted {
			p.Name = s.hasher.hash([]byte(name))
			out.Prefixes = append(out.Prefixes, p)
		}
	}
	slices.SortFunc(out.Prefixes, func(a, b sampledPrefix) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// countPrefixes counts each key under all of its prefixes. A Kubernetes namespace counts as a prefix too, although its
// keys are spread over the prefixes of their kinds.
func (s *sampler) countPrefixes() map[string]sampledPrefix {
	all := map[string]sampledPrefix{}
	for parent, below := range s.parents {
		names := listPrefixes(parent)
		if namespace := kube.ParseKey(parent + "name").Namespace; namespace != "" {
			names = append(names, "namespace "+namespace)
		}
		for depth, name := range names {
			sum, exists := all[name]
			if !exists {
				sum = sampledPrefix{Oldest: below.Oldest, IsTopLevel: depth == 0}
			}
			sum.Count += below.Count
			sum.Oldest = min(sum.Oldest, below.Oldest)
			all[name] = sum
		}
	}
	return all
}

// listPrefixes returns /a/ and /a/b/ for /a/b/c.
func listPrefixes(key string) (prefixes []string) {
	for i := 1; i < len(key) && len(prefixes) < deepestPrefix; i++ {
		if key[i] == '/' {
			prefixes = append(prefixes, key[:i+1])
		}
	}
	return prefixes
}

func findLargestUnlisted(prefixes map[string]sampledPrefix) int64 {
	if len(prefixes) <= mostPrefixes {
		return 0
	}
	counts := make([]int64, 0, len(prefixes))
	for _, p := range prefixes {
		counts = append(counts, p.Count)
	}
	slices.Sort(counts)
	return counts[len(counts)-mostPrefixes-1]
}
