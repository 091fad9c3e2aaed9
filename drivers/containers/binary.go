package containers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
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

// checkBinaries fails before a container is added that could not be used.
func (s *Site) checkBinaries(ctx context.Context) error {
	machines := s.platform.ReadMachines(ctx)
	for _, machine := range machines {
		if _, err := s.findBinary(ctx, machine); err != nil {
			return err
		}
	}
	if len(machines) == 0 {
		s.warnOfBinaries(nil)
	}
	return nil
}

// warnOfBinaries tells what a repair would lack, and downloads nothing.
func (s *Site) warnOfBinaries(machines []lab.Platform) {
	own, err := lifecycle.FindBinary(s.options.Binary)
	if err != nil {
		return
	}
	if is, _ := lab.PlatformOf(own); len(machines) == 0 && is.OS != "linux" {
		machines = []lab.Platform{{OS: "linux", Arch: "amd64"}, {OS: "linux", Arch: "arm64"}}
	}
	for _, machine := range machines {
		if local, _ := lifecycle.FindLocalBinary(own, machine); local == "" {
			s.options.Say(fmt.Sprintf("a repair on %s needs a download or a build first. To be ready, put etcdrill-linux-%s "+
				"from the release's archive beside %s", machine, machine.Arch, own))
		}
	}
}
