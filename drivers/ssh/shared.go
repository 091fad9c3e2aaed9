package ssh

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/lab"
)

// An adopted cluster can be changed from any machine with the inventory. For that some of its hosts
// have the record of the lab and the journals of its operations, but no key and no password: those
// are read from where they were found.

// sharedDir is in the lab's directory on the hosts.
const sharedDir = "shared"

// recordFile is the record of the lab among the files.
const recordFile = "lab.json"

// sharedHosts is how many hosts have the files. One is enough to find them.
const sharedHosts = 3

// shared is a lab.Shared.
type shared struct {
	hosts   []*Host
	dir     string                // of the lab, on this machine
	history string                // has its journals
	taken   atomic.Pointer[error] // another machine has the lock, because this one was silent for too long
}

// newShared returns nil for a lab that only this machine can use.
func newShared(spec lab.Spec, dir string, hosts []*Host) lab.Shared {
	if !spec.IsAdopted() || spec.Adopt.ReadOnly() {
		return nil
	}
	return &shared{hosts: hosts[:min(len(hosts), sharedHosts)], dir: dir, history: (&lab.Cluster{Dir: dir, Spec: spec}).HistoryDir()}
}

// local is where this machine has a file.
func (s *shared) local(file string) string {
	if file == recordFile {
		return filepath.Join(s.dir, file)
	}
	return filepath.Join(s.history, file)
}

// onHosts does something on all hosts, and returns the errors.
func (s *shared) onHosts(do func(*Host) error) []error {
	errs := make([]error, len(s.hosts))
	lab.Each(s.hosts, func(i int, h *Host) error {
		errs[i] = do(h)
		return nil
	})
	return errs
}

// checkAny returns nil if one host has done it: others may be down.
func checkAny(errs []error) error {
	if slices.Contains(errs, nil) {
		return nil
	}
	return errors.Join(errs...)
}

func (s *shared) Save(ctx context.Context, file string) error {
	if err := s.taken.Load(); err != nil {
		return *err
	}
	data, err := os.ReadFile(s.local(file))
	if err != nil {
		return err
	}
	return checkAny(s.onHosts(func(h *Host) error {
		return lab.WriteFile(ctx, h, path.Join(sharedDir, filepath.ToSlash(file)), 0o600, data)
	}))
}

// readShared reads the files that machines have shared on hosts. It leaves out hosts that can't be
// reached: they may be the reason to look. Of different states of a file it takes the longest,
// because journals only grow.
func readShared(ctx context.Context, hosts []*Host) map[string][]byte {
	var mu sync.Mutex
	files := map[string][]byte{}
	Each(ctx, hosts, func(ctx context.Context, h *Host) error {
		out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"find", path.Join(h.dir, sharedDir), "-name", "*json", "-printf", `%P\n`}})
		if err != nil {
			return err
		}
		for _, file := range strings.Fields(string(out.Stdout)) {
			data, err := lab.ReadFile(ctx, h, path.Join(sharedDir, file))
			if err != nil {
				return err
			}
			mu.Lock()
			if filepath.IsLocal(file) && len(data) > len(files[file]) {
				files[file] = data
			}
			mu.Unlock()
		}
		return nil
	})
	return files
}

// readJournals brings the journals here up to date: another machine may have continued an operation.
func (s *shared) readJournals(ctx context.Context) error {
	for file, data := range readShared(ctx, s.hosts) {
		own := s.local(file)
		if info, err := os.Stat(own); file == recordFile || err == nil && info.Size() >= int64(len(data)) {
			continue
		}
		if err := lifecycle.WriteFile(own, 0o600, bytes.NewReader(data)); err != nil {
			return err
		}
	}
	return nil
}

// lockScript takes or renews a lock, unless another machine has it and has renewed it lately.
//
//	$1 file  $2 the owner
//
//go:embed lock.sh
var lockScript string

// renewLock is how often a lock is renewed. It ends after 20 seconds without that.
const renewLock = 5 * time.Second

func (s *shared) Lock(ctx context.Context) (release func(), err error) {
	machine, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	owner := machine + ":" + s.dir // processes of one machine have a lock there
	file := path.Join(sharedDir, "lock")
	take := func(ctx context.Context) error {
		errs := s.onHosts(func(h *Host) error {
			_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", lockScript, "sh", path.Join(h.Dir(), file), owner}})
			return err
		})
		for _, err := range errs {
			if exit := (*lab.ExitError)(nil); errors.As(err, &exit) && exit.Code == 44 {
				return lab.Failf("another machine is changing this cluster: %s", exit.Text())
			}
		}
		return checkAny(errs)
	}
	if err := take(ctx); err != nil {
		return nil, err
	}
	s.taken.Store(nil)
	held, end := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(renewLock)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				if err := take(held); lab.VerdictOf(err) == lab.Fail {
					s.taken.Store(&err) // the operation ends before its next step
				}
			case <-held.Done():
				return
			}
		}
	}()
	release = func() {
		end()
		<-ended
		if s.taken.Load() != nil {
			return
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), renewLock)
		defer cancel()
		s.onHosts(func(h *Host) error {
			_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"rm", "-f", "--", path.Join(h.Dir(), file)}})
			return err
		})
	}
	if err := s.readJournals(ctx); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// fetch makes the directory of a lab that another machine has made, from what its hosts have. The
// error matches fs.ErrNotExist if there is no such lab.
func (d *Driver) fetch(ctx context.Context, id, dir string) (err error) {
	if d.options.Inventory == "" {
		return fs.ErrNotExist
	}
	inv, err := d.inventory()
	if err != nil {
		return err
	}
	all, err := d.hostsIn(id)
	if err != nil {
		return err
	}
	files := readShared(ctx, all)
	var r linux.Record
	if len(files[recordFile]) == 0 {
		return fs.ErrNotExist
	}
	if err := json.Unmarshal(files[recordFile], &r); err != nil {
		return fmt.Errorf("record on its hosts: %w", err)
	}
	if r.Dir, err = dir, os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			os.RemoveAll(dir)
		}
	}()
	// The other machine may log in another way.
	reach := map[string]HostConfig{}
	if err = json.Unmarshal(r.Reach, &reach); err != nil {
		return err
	}
	for _, name := range slices.Collect(maps.Keys(reach)) {
		if reach[name], err = inv.Host(reach[name].Name); err != nil {
			return err
		}
	}
	if r.Reach, err = json.Marshal(reach); err != nil {
		return err
	}
	if r.Spec.IsDirect() {
		here := cmp.Or(d.options.Direct, &lab.Direct{Dir: dir, Inventory: inv.File})
		r.Spec.Adopt.Direct.Dir, r.Spec.Adopt.Direct.Inventory = here.Dir, here.Inventory
	}
	to := shared{dir: dir, history: (&lab.Cluster{Dir: dir, Spec: r.Spec}).HistoryDir()}
	for file, data := range files {
		if err = lifecycle.WriteFile(to.local(file), 0o600, bytes.NewReader(data)); err != nil {
			return err
		}
	}
	if err = r.Write(); err != nil {
		return err
	}
	hosts, err := d.hostsOf(r)
	if err == nil {
		err = linux.CopyAccess(ctx, r, linux.Hosts(hosts))
	}
	return err
}
