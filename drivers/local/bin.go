package local

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
)

// toolNames are what a host's bin directory holds.
var toolNames = []string{"etcd", "etcdctl", "etcdutl"}

// installBinary copies the executable into the lab. The lab still works when the
// original is replaced or removed, as `go run` does.
func installBinary(d dir, binary string) error {
	if err := os.MkdirAll(filepath.Dir(d.binary()), 0o700); err != nil {
		return err
	}
	return linkOrCopy(binary, d.binary())
}

// installTools fills a host's bin directory: with the executable under the names
// of etcd's tools, or with links to a directory of other ones.
func installTools(d dir, host, from string) error {
	bin := filepath.Join(d.host(host), "bin")
	if err := os.MkdirAll(bin, 0o700); err != nil {
		return err
	}
	if err := os.Symlink(d.binary(), filepath.Join(bin, "etcdrill")); err != nil {
		return err
	}
	if from == "" {
		for _, name := range toolNames {
			if err := linkOrCopy(d.binary(), filepath.Join(bin, name)); err != nil {
				return err
			}
		}
		return nil
	}
	from, err := filepath.Abs(from)
	if err != nil {
		return err
	}
	for _, name := range toolNames {
		tool := filepath.Join(from, name)
		info, err := os.Stat(tool)
		if name == "etcdutl" && errors.Is(err, fs.ErrNotExist) {
			tool = d.binary() // etcd 3.4 has none
			info, err = os.Stat(tool)
		}
		if err != nil {
			return fmt.Errorf("etcd for %s: directory %s: expected etcd, etcdctl and etcdutl in it: %w", host, from, err)
		}
		if info.IsDir() || info.Mode()&0o111 == 0 {
			return fmt.Errorf("etcd for %s: %s: expected an executable", host, tool)
		}
		if tool, err = filepath.EvalSymlinks(tool); err != nil {
			return err
		}
		if err := linkOrCopy(tool, filepath.Join(bin, name)); err != nil { // the directory may go before the lab
			return err
		}
	}
	return nil
}

// linkOrCopy makes to the same file as from, or a copy where that is not
// possible: on another filesystem, or where the system refuses links to files
// of others.
func linkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	return lifecycle.WriteFile(to, 0o700, src)
}
