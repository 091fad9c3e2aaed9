package ssh

import (
	"bytes"
	"cmp"
	"context"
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

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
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
	members []LockFile            // of a lab. A single command locks its members before it opens the cluster
	dir     string                // of the lab, on this machine
	history string                // has its journals
	taken   atomic.Pointer[error] // another machine has the lock, because this one was silent for too long
	// isCurrent says that no other machine can have written a journal yet. The first Lock ends that.
	isCurrent atomic.Bool
}

// newShared returns nil for a lab that only this machine can use.
func newShared(c *lab.Cluster, hosts []*Host) *shared {
	if !c.Spec.IsAdopted() || c.Spec.IsReadOnly() {
		return nil
	}
	s := &shared{hosts: hosts[:min(len(hosts), sharedHosts)], dir: c.Dir, history: c.HistoryDir()}
	for _, h := range hosts {
		if m, err := c.Node(h.name); err == nil && m.IsFound() && (!c.Spec.IsDirect() || c.Spec.IsGameDay()) {
			s.members = append(s.members, MemberLock(h, m.Etcd.DataDir))
		}
	}
	return s
}

// local is where this machine has a file.
func (s *shared) local(file string) string {
	if file == recordFile {
		return filepath.Join(s.dir, file)
	}
	return filepath.Join(s.history, file)
}

// tryEach does something with all items at once, and returns the error of each.
func tryEach[T any](items []T, do func(i int, item T) error) []error {
	errs := make([]error, len(items))
	_ = lab.Each(items, func(i int, item T) error {
		errs[i] = do(i, item)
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
	return checkAny(tryEach(s.hosts, func(_ int, h *Host) error {
		return lab.WriteFile(ctx, h, path.Join(sharedDir, filepath.ToSlash(file)), 0o600, data)
	}))
}

// addRecord adds the record of the lab to the changes of a host, if that is one of those that have the files. s may be nil.
func (s *shared) addRecord(files *hostfs.Batch, h *Host) error {
	if s == nil || !slices.Contains(s.hosts, h) {
		return nil
	}
	record, err := os.ReadFile(s.local(recordFile))
	files.Write(path.Join(h.dir, sharedDir, recordFile), 0o600, string(record))
	return err
}

// readShared reads the files that machines have shared on hosts. It leaves out hosts that can't be
// reached: they may be the reason to look. Of different states of a file it takes the longest,
// because journals only grow.
func readShared(ctx context.Context, hosts []*Host, pattern string) map[string][]byte {
	var mu sync.Mutex
	files := map[string][]byte{}
	Each(ctx, hosts, func(ctx context.Context, h *Host) error {
		out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"find", path.Join(h.dir, sharedDir), "-name", pattern, "-printf", `%P\n`}})
		if err != nil {
			return err
		}
		for file := range strings.FieldsSeq(string(out.Stdout)) {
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
	for file, data := range readShared(ctx, s.hosts, "*.ndjson") {
		own := s.local(file)
		if info, err := os.Stat(own); err == nil && info.Size() >= int64(len(data)) {
			continue
		}
		if err := lifecycle.WriteFile(own, 0o600, bytes.NewReader(data)); err != nil {
			return err
		}
	}
	return nil
}

func (s *shared) Lock(ctx context.Context) (release func(), err error) {
	files := slices.Clone(s.members)
	for _, h := range s.hosts {
		files = append(files, LockFile{host: h, path: path.Join(h.Dir(), sharedDir, "lock")})
	}
	s.taken.Store(nil)
	release, err = Lock(ctx, files, s.dir, func(err error) { s.taken.Store(&err) }) // the operation then ends before its next step
	if err != nil {
		return nil, err
	}
	if s.isCurrent.Swap(false) {
		return release, nil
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
	files := readShared(ctx, all, "*json")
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
		if reach[name], err = inv.findSame(reach[name]); err != nil {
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

// findSame finds a host of another machine's inventory, where it may have another name.
func (i *Inventory) findSame(other HostConfig) (HostConfig, error) {
	for _, c := range i.Hosts {
		if c.Login.Place() == other.Login.Place() {
			return c, nil
		}
	}
	c, err := i.Host(other.Name)
	if err == nil && c.Login.Machine != "" && other.Login.Machine != "" {
		return c, fmt.Errorf("this cluster was opened on %s, which is its host %s. Go on there", other.Login, other.Name)
	}
	if err != nil {
		err = fmt.Errorf("another machine has opened this cluster with the host %s (%s). Add it to your hosts: %w", other.Name, other.Login, err)
	}
	return c, err
}

// ListOpen reads the records of the existing clusters that commands have opened on a host, from any machine.
func (d *Driver) ListOpen(ctx context.Context, h lab.Host) (open []lifecycle.Record) {
	argv := []string{"sh", "-c", `cat -- "$1"/cluster-*/"$2"`, "sh", d.options.Prefix, path.Join(sharedDir, recordFile)}
	out, _ := h.Run(ctx, lab.Cmd{Dir: "/", Argv: argv}) // usually there is none
	for records := json.NewDecoder(bytes.NewReader(out.Stdout)); ; {
		var r lifecycle.Record
		if records.Decode(&r) != nil {
			return open
		}
		if r.Spec.IsDirect() {
			open = append(open, r)
		}
	}
}

// Refresh updates this machine's journals of an open cluster from its hosts. stillOpen is false if most hosts answer,
// and none has it any more.
func (d *Driver) Refresh(ctx context.Context, id string) (stillOpen bool, err error) {
	dir, _ := d.Dir(id)
	r, hosts, err := d.read(dir)
	if err != nil || !r.Keep { // no other machine knows of it before that
		return true, err
	}

	var mu sync.Mutex
	var having []*Host
	lacking := 0
	_ = lab.Each(hosts, func(_ int, h *Host) error {
		there, err := h.readOwner(ctx, h.dir)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil && there.SameLab(r.Record):
			having = append(having, h)
		case err == nil, errors.Is(err, fs.ErrNotExist):
			lacking++
		}
		return nil
	})
	if len(having) == 0 {
		return 2*lacking <= len(hosts), nil
	}
	return true, (&shared{hosts: having, dir: dir, history: r.Spec.Adopt.Direct.Dir}).readJournals(ctx)
}
