package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// cost is what one command took.
type cost struct {
	what    string
	seconds float64
	memory  int64 // peak, in bytes; 0 where the system doesn't tell
}

// large measures every command that reads or moves all keys, with a tenth of b.keys and with all.
func (b *bench) large(ctx context.Context, release string) error {
	var costs [2][]cost
	for i, keys := range []int{b.keys / 10, b.keys} {
		r := &largeRun{bench: b, release: release, keys: keys, store: filepath.Join(b.dir, "large")}
		if err := errors.Join(r.measureAll(ctx), os.RemoveAll(r.store)); err != nil {
			return fmt.Errorf("%d keys: %w", keys, err)
		}
		costs[i] = r.costs
	}
	fmt.Printf("%-44s %18s %18s %7s\n", "etcd "+release+", values of 1 KiB", fmt.Sprint(b.keys/10, " keys"), fmt.Sprint(b.keys, " keys"), "growth")
	for i, small := range costs[0] {
		big := costs[1][i]
		fmt.Printf("%-44s %18s %18s %7.1f\n", small.what, small, big, big.seconds/small.seconds)
	}
	return nil
}

func (c cost) String() string {
	if c.memory == 0 {
		return fmt.Sprintf("%.1f s %7s", c.seconds, "-")
	}
	return fmt.Sprintf("%.1f s %4d MB", c.seconds, c.memory/1_000_000)
}

// largeRun is one lab with many keys, on which the commands run one after the other.
type largeRun struct {
	*bench
	release string
	keys    int
	store   string
	costs   []cost
}

const largeLab = "bench-large"

func (r *largeRun) measureAll(ctx context.Context) error {
	if err := r.prepare(ctx, "up", largeLab, "--etcd", r.release, "--spares", "3", "--quota", "8GiB"); err != nil {
		return missing{err}
	}
	return errors.Join(r.measureOnLab(ctx), r.prepare(context.WithoutCancel(ctx), "down", largeLab))
}

func (r *largeRun) measureOnLab(ctx context.Context) error {
	c, err := r.driver.Open(ctx, largeLab)
	if err != nil {
		return err
	}
	prefix, err := r.fillAndReadBack(ctx, c)
	if err != nil {
		return err
	}
	if err := r.measureSaves(ctx, c); err != nil {
		return err
	}
	store := "--store=" + r.store
	type command struct {
		what string // empty: it only prepares the next one
		args []string
	}
	commands := []command{
		{"snapshot verify", []string{"snapshot", "verify", "all", store}},
		{"snapshot diff with live", []string{"snapshot", "diff", "all", "live", store}},
		{"rehearse", []string{"rehearse", "all", store, "--etcd", r.release, "--out", filepath.Join(r.store, "runs")}},
		{"restore", []string{"restore", "all", store, "--force", "--no-backup", "--discard-old"}},
		{"", []string{"backup", "save", "--label=whole", "--no-boot"}},
		{"backup restore", []string{"backup", "restore", "whole", "--force", "--no-backup", "--discard-old"}},
		{"repair of one member", []string{"member", "repair", "m3", "--force"}},
		{"switch of three members", []string{"switch", "--to=m4,m5,m6", "--no-backup"}},
		{"", []string{"break", "wipe", "m5,m6", "--permanent", "--within=10m"}},
		{"recover-quorum from one member", []string{"recover-quorum", "m4", "--no-backup"}},
	}
	// One request for a million keys would time out. Seed numbers them with eight digits.
	for group := 0; group*100_000 < r.keys; group++ {
		commands = append(commands, command{"", []string{"do", "delete", "--within=10m", "--prefix", fmt.Sprintf("--key=%s%03d", prefix, group)}})
	}
	commands = append(commands, command{"restore-prefix of all keys", []string{"restore-prefix", "--snapshot=all", "--prefix=" + prefix, store}})
	for _, c := range commands {
		if c.what == "" {
			err = r.prepare(ctx, c.args...)
		} else {
			err = r.measure(ctx, c.what, c.args...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// measureSaves saves with etcdctl and with etcdrill in turns, and keeps the median of each. One snapshot
// stays in the store.
func (r *largeRun) measureSaves(ctx context.Context, c *lab.Cluster) error {
	const rounds = 3
	first, plain := len(r.costs), filepath.Join(r.dir, "etcdctl.db")
	for range rounds {
		err := errors.Join(os.RemoveAll(r.store), cacheDatabases(ctx, c))
		if err == nil {
			err = r.measure(ctx, "etcdctl snapshot save (floor)", "exec", "m1", "--", "etcdctl", "snapshot", "save", plain)
		}
		if err == nil {
			err = os.Remove(plain)
		}
		if err == nil {
			err = r.measure(ctx, "snapshot save, verified and booted", "snapshot", "save", "--label=all", "--store="+r.store)
		}
		if err != nil {
			return err
		}
	}
	all := r.costs[first:]
	slices.SortFunc(all, func(a, b cost) int { return cmp.Or(cmp.Compare(a.what, b.what), cmp.Compare(a.seconds, b.seconds)) })
	floor, ours := all[rounds/2], all[rounds+rounds/2]
	floor.memory = 0 // it was that of `etcdrill exec`
	r.costs = append(r.costs[:first], floor, ours)
	return nil
}

// fillAndReadBack writes the keys below the prefix of a nearly idle load, and measures how long the load
// takes to read them back, as at the end of a drill. It returns how the keys begin.
func (r *largeRun) fillAndReadBack(ctx context.Context, c *lab.Cluster) (prefix string, err error) {
	var spec lab.LoadSpec
	drill.Defaults(&spec)
	spec.Clients, spec.Rate, spec.Reads, spec.Deletes, spec.Probe, spec.Watch = 1, 2, 0, 0, 0, false
	file := filepath.Join(r.dir, "large.jsonl")
	h, err := lab.NewHistory(file, time.Now())
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, h.Close(), os.Remove(file)) }()
	load, err := r.parts.Load(ctx, c, spec, h, nil, 1)
	if err != nil {
		return "", err
	}
	if prefix, err = findLoadPrefix(ctx, c); err == nil {
		e := r.parts.NewEnv(c)
		e.Rand, prefix = rand.New(rand.NewPCG(1, 2)), prefix+"seed/"
		err = (&action.Seed{Count: r.keys, Size: 1024, Prefix: prefix}).Do(ctx, e)
	}
	if err == nil {
		err = cacheDatabases(ctx, c)
	}
	if err == nil { // the followers have applied all keys then
		_, err = etcd.Hashes(ctx, c, c.Nodes[:c.Spec.Members]...)
	}
	if err != nil {
		return "", errors.Join(err, load.Stop(ctx))
	}
	debug.FreeOSMemory()
	return prefix, r.record("last read of a drill", os.Getpid(), func() error { return load.Stop(ctx) })
}

// cacheDatabases reads the members' databases into the page cache. Some virtual machines evict pages
// that were idle for a minute, and etcd then reads them back one by one, which takes ten times as long.
func cacheDatabases(ctx context.Context, c *lab.Cluster) error {
	return lab.Each(c.Nodes[:c.Spec.Members], func(_ int, m *lab.Node) error {
		return m.Host.Get(ctx, filepath.Join(m.Etcd.DataDir, "member", "snap", "db"), io.Discard)
	})
}

// findLoadPrefix waits for the first key in a cluster, which is one of its load, and returns its prefix.
func findLoadPrefix(ctx context.Context, c *lab.Cluster) (prefix string, err error) {
	cli, err := etcd.Client(c, c.Nodes[0])
	if err != nil {
		return "", err
	}
	defer func() { _ = cli.Close() }()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err = lab.Until(ctx, "a key of the load", func(ctx context.Context) error {
		got, err := cli.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithLimit(1))
		if err != nil {
			return err
		}
		if len(got.Kvs) == 0 {
			return errors.New("there is none")
		}
		key := string(got.Kvs[0].Key)
		prefix = key[:strings.LastIndex(key, "/")+1]
		return nil
	})
	return prefix, err
}

// start starts etcdrill. The error of wait has what it said.
func (r *largeRun) start(ctx context.Context, args ...string) (pid int, wait func() error, err error) {
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, r.binary, args...)
	cmd.Env = append(os.Environ(), "ETCDRILL_HOME="+filepath.Join(r.dir, "home"), "ETCDRILL_DRIVER=local", "ETCDRILL_LAB=")
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		return 0, nil, err
	}
	return cmd.Process.Pid, func() error {
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("etcdrill %s: %w\n%s", lab.Quote(args), err, &said)
		}
		return nil
	}, nil
}

func (r *largeRun) prepare(ctx context.Context, args ...string) error {
	_, wait, err := r.start(ctx, args...)
	if err != nil {
		return err
	}
	return wait()
}

func (r *largeRun) measure(ctx context.Context, what string, args ...string) error {
	pid, wait, err := r.start(ctx, args...)
	if err != nil {
		return err
	}
	return r.record(what, pid, wait)
}

// record times work, and samples the memory of the process that does it.
func (r *largeRun) record(what string, pid int, work func() error) error {
	c, start, done := cost{what: what}, time.Now(), make(chan error, 1)
	go func() { done <- work() }()
	for tick := time.Tick(20 * time.Millisecond); ; {
		select {
		case <-tick:
			c.memory = max(c.memory, anonymousMemory(pid))
		case err := <-done:
			if err == nil {
				c.seconds = since(start)
				r.costs = append(r.costs, c)
				fmt.Fprintf(os.Stderr, "etcd %s, %d keys: %s: %s\n", r.release, r.keys, what, c)
			}
			return err
		}
	}
}

// anonymousMemory is the resident memory of a process without mapped files, so an upper bound of its
// heap. It is 0 if the process has ended, and on other systems than Linux.
func anonymousMemory(pid int) int64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kB int64
	_, _ = fmt.Sscan(rest, &kB)
	return kB << 10
}
