package datadir

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// Summary describes a snapshot.
type Summary struct {
	SHA256   string
	Size     int64
	Count    int64 // of its keys
	Database *Database
	Grants   []string // see Users.ListGrants; Database loses the permissions on its way from a host
}

// GobEncode uses JSON, which leaves out the nodes that members can refer to.
func (d *Database) GobEncode() ([]byte, error) { return json.Marshal(d) }

// GobDecode reads that.
func (d *Database) GobDecode(data []byte) error { return json.Unmarshal(data, d) }

// Summarize verifies and reads a snapshot on a host. The database lacks Keys and Leased.
func Summarize(ctx context.Context, e *lab.Env, m *lab.Node, file string) (Summary, error) {
	if e.Spec.Target().IsConfined {
		return summarizeHere(ctx, e, m, file)
	}
	return runJob(ctx, e, m, summaryJob{File: file})
}

type summaryJob struct{ File string }

func (summaryJob) name() string { return "summarize" }

func (j summaryJob) do(context.Context) (s Summary, err error) {
	var verifying errgroup.Group
	verifying.Go(func() (err error) {
		s.SHA256, s.Size, err = VerifyFile(filepath.Base(j.File), j.File)
		return err
	})
	present := newKeySet()
	s.Database, err = readDatabase(j.File, present.note)
	if err := cmp.Or(verifying.Wait(), err); err != nil {
		return Summary{}, err
	}

	s.Count = int64(len(present.sums))
	s.Grants = s.Database.Users.ListGrants()
	s.Database.Leased = nil
	return s, nil
}

// PrepareOnHost is PrepareSnapshot on the host that has the file, which must have the SHA-256 sum. It replaces to.
func PrepareOnHost(ctx context.Context, e *lab.Env, m *lab.Node, file, sum, to string, revision int64) (size int64, err error) {
	return runJob(ctx, e, m, prepareJob{File: file, SHA256: sum, To: to, Revision: revision})
}

type prepareJob struct {
	File, SHA256, To string
	Revision         int64
}

func (prepareJob) name() string { return "prepare" }

func (j prepareJob) do(context.Context) (size int64, err error) {
	var both errgroup.Group
	both.Go(func() error {
		sum, _, err := lab.HashFile(j.File)
		if err == nil && sum != j.SHA256 {
			err = fmt.Errorf("%s has changed since the plan was made", j.File)
		}
		return err
	})

	// The job of a killed etcdrill may still be writing.
	part := fmt.Sprint(j.File, ".copy.", rand.Text())
	both.Go(func() (err error) {
		size, err = PrepareSnapshot(j.File, part, j.Revision)
		return err
	})
	if err := both.Wait(); err != nil {
		return 0, errors.Join(err, os.RemoveAll(part))
	}

	f, err := os.Open(part)
	if err != nil {
		return 0, err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return 0, err
	}
	return size, hostfs.Rename(part, j.To)
}

// SumOnHost computes the SHA-256 of a file.
func SumOnHost(ctx context.Context, e *lab.Env, m *lab.Node, file string) (string, error) {
	return runJob(ctx, e, m, sumJob{File: file})
}

// ReadTrailer reads the SHA-256 with which a snapshot on a host ends. It doesn't verify it.
func ReadTrailer(ctx context.Context, m *lab.Node, file string) (string, error) {
	out, err := m.Host.Run(ctx, hostfs.Read(`must tail -c "$1" -- "$2"`, fmt.Sprint(sha256.Size), file))
	if err == nil && len(out.Stdout) != sha256.Size {
		err = lab.Failf("the snapshot %s on %s is truncated", file, m.Name)
	}
	return hex.EncodeToString(out.Stdout), err
}

type sumJob struct{ File string }

func (sumJob) name() string { return "sha256" }

func (j sumJob) do(context.Context) (string, error) {
	sum, _, err := lab.HashFile(j.File)
	return sum, err
}

// Digest is equal for databases with the same records.
type Digest struct {
	Revision int64 // the highest in its bucket of keys
	Hash     uint64
}

// DigestOnHost verifies the pages of a database that no etcd has open, and hashes all its records.
func DigestOnHost(ctx context.Context, e *lab.Env, m *lab.Node, file string) (Digest, error) {
	return runJob(ctx, e, m, digestJob{File: file})
}

type digestJob struct{ File string }

func (digestJob) name() string { return "digest" }

func (j digestJob) do(context.Context) (d Digest, err error) {
	hash := xxhash.New()
	err = scanChecked(j.File, func(bucket, key, value []byte) {
		if string(bucket) == "key" {
			d.Revision = revisionOf(key)
		}
		_, _ = hash.Write(key)
		_, _ = hash.Write(value)
	})
	d.Hash = hash.Sum64()
	return d, err
}
