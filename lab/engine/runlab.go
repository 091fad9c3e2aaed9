package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// startLab makes the lab and journals what it is.
func (r *run) startLab(ctx context.Context) (c *lab.Cluster, err error) {
	if n := r.drill.Cluster.Slower; n > 0 {
		text := fmt.Sprintf("for slow hosts: all durations in the drill are %d times as long, and the load is reduced to match", n)
		r.journal.Add(lab.Event{Kind: lab.EventNote, Text: text})
	}
	spec := r.drill.Cluster
	spec.PowerCuts = spec.Target().CanDestroy && slices.Contains(r.drill.AllNeeds(), lab.CapPower)
	if d, ok := r.driver.(lab.EtcdFinder); ok {
		if spec, err = d.FindEtcd(ctx, spec); err != nil {
			return nil, err
		}
	}
	planned := &lab.Cluster{Spec: spec}
	if spec.Origin != nil {
		planned.ExpectData(spec.Origin.DataSize * int64(spec.Members))
	}
	r.labBegun = time.Now()
	err = within(ctx, planned.Timeout(deadlineUp), func(ctx context.Context) (err error) {
		c, err = r.driver.Up(ctx, r.opts.ID, spec)
		return err
	})
	if err != nil {
		return nil, err
	}
	if login, _ := etcd.ReadLogin(c); login != nil { // The steps that need it report an error.
		r.journal.AddSecret(login.Password)
	}
	if len(r.drill.Prepare) == 0 {
		r.recordUp(ctx, c)
	}
	for _, line := range c.Found {
		r.journal.Add(lab.Event{Kind: lab.EventNote, Text: line})
	}
	return c, within(ctx, spec.Long(deadlineUp), func(ctx context.Context) error {
		warnings, err := settings.VerifyLab(ctx, c)
		for _, text := range warnings {
			r.journal.Add(lab.Event{Kind: lab.EventWarning, Text: text})
		}
		return err
	})
}

// recordUp marks the moment from which the run is measured and drawn.
func (r *run) recordUp(ctx context.Context, c *lab.Cluster) {
	r.journal.Add(lab.Event{Kind: lab.EventUp, Text: c.LinksBy, Statuses: r.parts.Look(ctx, c), Seconds: time.Since(r.labBegun).Seconds()})
}

// stopWithLab returns a context that also ends if the lab becomes useless; see
// Cluster.Halts. stop ends it, and returns why the lab had ended it before.
func stopWithLab(ctx context.Context, c *lab.Cluster) (_ context.Context, stop func() error) {
	bound, halt := context.WithCancelCause(ctx)
	for _, wait := range c.Halts {
		go func() {
			if why := wait(bound); why != nil {
				halt(why)
			}
		}()
	}
	return bound, func() error {
		defer halt(nil)
		if bound.Err() != nil && ctx.Err() == nil {
			return context.Cause(bound)
		}
		return nil
	}
}

// OperationsDir has copies of the journals of the operations that a drill performed, in the
// directory of its run.
const OperationsDir = "operations"

// saveFiles saves journals, logs and configurations before the lab is removed.
func (r *run) saveFiles(ctx context.Context, c *lab.Cluster) {
	err := os.CopyFS(filepath.Join(r.dir, OperationsDir), os.DirFS(operation.JournalDir(c)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.journal.Add(lab.Event{Kind: lab.EventNote, Text: "could not save the operation journals: " + err.Error()})
	}
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	for _, n := range c.AllNodes() {
		dir := filepath.Join(r.dir, "nodes", n.Name)
		files := map[string]func() ([]byte, error){}
		all := slices.Clone(n.Processes())
		if n.Gateway != nil {
			all = append(all, n.Gateway)
		}
		for _, p := range all {
			files[p.Name+".log"] = func() ([]byte, error) { return p.Log(ctx, 4<<20) }
			files[p.Name+path.Ext(p.Config)] = func() ([]byte, error) { return lab.ReadFile(ctx, n.Host, p.Config) }
		}
		for name, get := range files {
			data, err := get()
			if err != nil || len(data) == 0 {
				continue // a spare node has neither
			}
			if err = os.MkdirAll(dir, 0o755); err == nil {
				err = os.WriteFile(filepath.Join(dir, name), r.journal.HideSecrets(data), 0o600)
			}
			if err != nil {
				r.journal.Add(lab.Event{Kind: lab.EventNote, Host: n.Name, Text: "could not save " + name + ": " + err.Error()})
			}
		}
	}
}

// removeLab removes the lab, or keeps it if that was asked for. What is left behind
// all the same is journaled: it does not change what the drill has shown.
func (r *run) removeLab(ctx context.Context, verdict lab.Verdict) {
	r.phase("down")
	ctx, cancel := context.WithTimeout(ctx, r.drill.Cluster.Long(deadlineDown))
	defer cancel()
	if r.opts.Keep == KeepAlways || r.opts.Keep == KeepOnFailure && verdict != lab.Pass {
		err := r.driver.Keep(ctx, r.opts.ID)
		if err == nil {
			r.journal.Add(lab.Event{Kind: lab.EventKept, Text: r.opts.ID})
			return
		}
		r.journal.Add(lab.Event{Kind: lab.EventNote, Text: "the lab could not be kept: " + err.Error()})
	}
	left := func(format string, args ...any) {
		r.journal.Add(lab.Event{Kind: lab.EventLeft, Text: fmt.Sprintf(format, args...)})
	}
	if err := r.driver.Down(ctx, r.opts.ID); err != nil {
		left("%s", err)
	}
	labs, err := r.driver.ListLabs(ctx)
	if err != nil {
		left("could not check for leftovers: %s", err)
	}
	for _, l := range labs {
		if l.ID == r.opts.ID {
			left("lab %s", l.ID)
			for _, w := range l.What {
				left("%s", w)
			}
		}
	}
}
