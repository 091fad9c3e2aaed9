package containers

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"sync"

	"github.com/klauspost/compress/gzip"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
)

// binary is etcdrill for one platform.
type binary struct {
	sum  string
	pack func() ([]byte, error) // compresses it, once for all members
}

func (s *Site) findBinary(ctx context.Context, platform lab.Platform) (binary, error) {
	s.hashing.Lock()
	defer s.hashing.Unlock()
	if b, isKnown := s.binaries[platform]; isKnown {
		return b, nil
	}
	file, err := lifecycle.FindBinaryFor(ctx, s.options.Binary, platform, s.options.Say)
	if err != nil {
		return binary{}, err
	}
	sum, _, err := lab.HashFile(file)
	if err != nil {
		return binary{}, err
	}
	s.binaries[platform] = binary{sum: sum, pack: sync.OnceValues(func() ([]byte, error) { return compress(file) })}
	return s.binaries[platform], nil
}

func compress(file string) ([]byte, error) {
	var packed bytes.Buffer
	z, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(z, f)
	err = errors.Join(err, z.Close(), f.Close())
	return packed.Bytes(), err
}
