package ssh

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"

	_ "embed"
)

// LockFile is a file on a host that one machine at a time can own.
type LockFile struct {
	host lab.Host
	path string
	need lockNeed
}

// lockNeed says when a lock is not held without one of its files. At least one file is always needed.
type lockNeed int

const (
	optional  lockNeed = iota // it is on a disk that may be full
	ifReached                 // an operation must be able to end without a host that has died
	required
)

// Required makes it a file without which the lock is not held. Otherwise two machines that reach different hosts would both have it.
func (f LockFile) Required() LockFile {
	f.need = required
	return f
}

// MemberLock is the lock of the member with a data directory. It is the same for all machines, whatever they call the host.
func MemberLock(h *Host, dataDir string) LockFile {
	return LockAt(h, fmt.Sprintf("/run/etcdrill-%.5x.lock", sha256.Sum256([]byte(path.Clean(dataDir)))))
}

// LockAt is a lock on any kind of host.
func LockAt(h lab.Host, file string) LockFile { return LockFile{host: h, need: ifReached, path: file} }

// lockScript takes, renews or releases a lock, unless another machine has it and has renewed it lately.
//
//	$1 file  $2 the owner  $3 take or release
//
//go:embed lock.sh
var lockScript string

// lockedByOther is the exit code of that script.
const lockedByOther = 44

// renewLock is how often a lock is renewed. It ends after 20 seconds without that.
const renewLock = 5 * time.Second

// Lock takes the files on all hosts that answer, and renews them until release is called. The error is a *lab.Failure if
// another machine has one. The owner is a directory of this machine, whose processes must exclude each other. lost is
// called if this machine was silent for so long that another one has taken over.
func Lock(ctx context.Context, files []LockFile, dir string, lost func(error)) (release func(), err error) {
	owner, err := nameOwner(dir)
	if err != nil {
		return nil, err
	}
	unlock := func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), renewLock)
		defer cancel()
		_ = runLockScript(ctx, files, owner, "release") // what is left ends by itself
	}
	if err := runLockScript(ctx, files, owner, "take"); err != nil {
		unlock()
		return nil, err
	}

	held, end := context.WithCancel(context.WithoutCancel(ctx))
	var renewing sync.WaitGroup
	for _, file := range files { // each on its own, so that a silent host doesn't let the others expire
		renewing.Go(func() {
			for lab.Sleep(held, renewLock) == nil {
				if err := runLockScript(held, []LockFile{file}, owner, "take"); lab.VerdictOf(err) == lab.Fail {
					lost(err)
				}
			}
		})
	}
	return func() {
		end()
		renewing.Wait()
		unlock()
	}, nil
}

func runLockScript(ctx context.Context, files []LockFile, owner, action string) error {
	errs := tryEach(files, func(_ int, f LockFile) error {
		_, err := f.host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", lockScript, "sh", f.path, owner, action}})
		return err
	})
	for _, err := range errs {
		if exit := (*lab.ExitError)(nil); errors.As(err, &exit) && exit.Code == lockedByOther {
			return lab.Failf("another machine is changing this cluster: %s", exit.Text())
		}
	}
	for i, f := range files {
		isNeeded := f.need == required || f.need == ifReached && errors.As(errs[i], new(*lab.ExitError))
		if isNeeded && errs[i] != nil {
			return fmt.Errorf("can't lock %s against other machines: %w", f.host.Name(), errs[i])
		}
	}
	return checkAny(errs)
}

// nameOwner tells apart machines and containers that were cloned with their names and directories.
func nameOwner(dir string) (string, error) {
	machine, err := os.Hostname()
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // only Linux has these two
	container, _ := os.Readlink("/proc/self/ns/uts")
	return fmt.Sprintf("%s:%s (%.4x)", machine, dir, sha256.Sum256(append(boot, container...))), err
}
