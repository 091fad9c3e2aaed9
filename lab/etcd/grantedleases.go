package etcd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
)

// RememberLease saves the ID of a named lease in the lab's directory. Without it, a lease that has ended would look like
// one that never existed, or whose key was deleted.
func RememberLease(c *lab.Cluster, name string, id int64) error {
	return os.WriteFile(leaseFile(c, name), strconv.AppendInt(nil, id, 10), 0o600)
}

// RecallLease returns the ID that RememberLease has saved.
func RecallLease(c *lab.Cluster, name string) (int64, error) {
	data, err := os.ReadFile(leaseFile(c, name))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, lab.Errorf("no lease named %q was granted: use `%s` first", name, lab.Etcdrill("do", "lease").InDrills("do: lease"))
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(data), 10, 64)
}

// leaseFile hashes the name, which may be any text.
func leaseFile(c *lab.Cluster, name string) string {
	return filepath.Join(c.Dir, fmt.Sprintf("lease-%.8x", sha256.Sum256([]byte(name))))
}
