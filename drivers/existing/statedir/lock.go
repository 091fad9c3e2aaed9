package statedir

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Lock keeps other commands of this machine from changing the cluster of a directory, until the file is closed.
func Lock(ctx context.Context, dir string) (*os.File, error) {
	file, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	moment, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if lab.Lock(moment, file, "another etcdrill") != nil {
		return nil, errors.Join(lab.Failf("another etcdrill process on this machine is changing the cluster"), file.Close())
	}
	return file, nil
}
