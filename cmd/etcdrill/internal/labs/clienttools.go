package labs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
)

// toolsDir has the programs that this machine lacks. It is one for all labs, so that it can stay
// on the PATH of a shell.
func (a commands) toolsDir() (string, error) {
	root, err := lifecycle.FindRoot(a.Options().Root)
	return filepath.Join(root, "tools"), err
}

// addTools returns a PATH that has these programs of etcd and Kubernetes. Those that the user
// has come first.
func (a commands) addTools(path string, programs []string) (string, error) {
	dir, err := a.toolsDir()
	if err != nil {
		return path, err
	}
	added := false
	for _, program := range programs {
		if found, err := exec.LookPath(program); err == nil && filepath.Dir(found) != dir {
			continue
		}
		to, err := a.findTool(program)
		if err != nil {
			a.Say("this machine has no %s: %s", program, err)
			continue
		}
		if err := replaceLink(filepath.Join(dir, program), to); err != nil {
			return path, err
		}
		added = true
	}
	if !added || slices.Contains(filepath.SplitList(path), dir) {
		return path, nil
	}
	return path + string(os.PathListSeparator) + dir, nil
}

// removeTools is a PATH without what addTools added.
func (a commands) removeTools(path string) (string, error) {
	dir, err := a.toolsDir()
	if err != nil {
		return path, err
	}
	kept := slices.DeleteFunc(filepath.SplitList(path), func(d string) bool { return d == dir })
	return strings.Join(kept, string(os.PathListSeparator)), nil
}

// findTool finds etcdctl, which this program is too, or kubectl.
func (a commands) findTool(program string) (string, error) {
	if program == "etcdctl" {
		return os.Executable()
	}
	dir, err := provision.FindCommands(a.KubeDir, program)
	return filepath.Join(dir, program), err
}

// replaceLink makes a link, also while other processes use the one that was there.
func replaceLink(link, to string) error {
	if now, err := os.Readlink(link); err == nil && now == to {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(link), 0o700); err != nil {
		return err
	}
	temp := fmt.Sprintf("%s.%d", link, os.Getpid())
	if err := os.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Symlink(to, temp); err != nil {
		return err
	}
	return os.Rename(temp, link)
}
