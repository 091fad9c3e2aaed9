package etcd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/etcdrill/etcdrill/lab"
)

// GivePassword is Password for one that is about to be sent to etcd. The lab remembers the name.
func GivePassword(c *lab.Cluster, name string) (string, error) {
	password, err := Password(c, name)
	if err != nil {
		return "", err
	}
	mark := findPasswordMark(c, name)
	return password, errors.Join(os.MkdirAll(filepath.Dir(mark), 0o700), os.WriteFile(mark, nil, 0o600))
}

// WasPasswordGiven tells whether GivePassword was called with a name.
func WasPasswordGiven(c *lab.Cluster, name string) bool {
	_, err := os.Stat(findPasswordMark(c, name))
	return err == nil
}

func findPasswordMark(c *lab.Cluster, name string) string {
	return filepath.Join(c.Dir, "password-names", fmt.Sprintf("%x", sha256.Sum256([]byte(name))))
}
