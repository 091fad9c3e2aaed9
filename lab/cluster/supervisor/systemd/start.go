package systemd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// This file has what the agent does to the owner's files around a start.

// hasWAL tells that etcd ignores the settings for a first start.
func (s source) hasWAL(ctx context.Context) (bool, error) {
	dir := cmp.Or(s.member.WALDir, datadir.UsualWAL(s.member.DataDir))
	const script = `can_list "$1" || exit 0; for f in "$1"/*.wal; do [ ! -e "$f" ] || echo yes; done`
	printed, err := found.ReadOutput(ctx, s.files.host, script, dir)
	return printed != "", err
}

// prepareStart edits the owner's files, and returns the values that the next process must show.
func (s source) prepareStart(ctx context.Context) (map[string]string, error) {
	wanted, err := s.files.readWanted(ctx)
	if err != nil || wanted == nil {
		return nil, err
	}
	hasWAL, err := s.hasWAL(ctx)
	if err != nil {
		return nil, err
	}

	edits := map[string]string{}
	if s.files.Config == "" { // A configuration file has the lasting changes already.
		edits = s.listLasting(wanted)
	}
	if !hasWAL {
		maps.Copy(edits, s.listForFirstStart(wanted))
	}
	if err := s.files.set(ctx, edits, s.adopted(), newTime); err != nil {
		return nil, err
	}

	values := s.listLasting(wanted)
	maps.Copy(values, edits)
	if len(values) == 0 {
		return nil, nil
	}
	files, err := s.files.read(ctx)
	if err != nil {
		return nil, err
	}
	start, err := files.Evaluate()
	// The owner may have changed a value again since an earlier start.
	maps.DeleteFunc(values, func(key, value string) bool { return !settings.SameValue(key, start.All[key], value) })
	return values, err
}

// startLimit is how long a start script may take to reach etcd, and how long etcd may take to create its WAL.
const startLimit = 20 * time.Second

// confirmStart reads the values back from the process that was just started. One that has other values is killed, because it may
// be about to found a cluster of its own. One that has ended is left to the caller, who explains that with its log.
func (u *foundEtcd) confirmStart(ctx context.Context, values map[string]string) error {
	if len(values) == 0 {
		return nil
	}
	var running map[string]string
	err := u.waitWhileRunning(ctx, "the settings of "+u.name, func(ctx context.Context) (err error) {
		running, err = u.source.ReadRunning(ctx)
		return err
	})
	if err != nil || running == nil {
		return err
	}
	if err := settings.VerifyRunning(running, values); err != nil {
		_ = u.Signal(ctx, "KILL") // The stop reports what is left.
		return errors.Join(err, u.Stop(ctx))
	}
	return nil
}

// endFirstStart puts the owner's values back as soon as etcd ignores them. It tells whether that is so. Otherwise the edit ends with
// the next stop, or with the lab.
func (u *foundEtcd) endFirstStart(ctx context.Context, values map[string]string) (bool, error) {
	if !slices.ContainsFunc(slices.Collect(maps.Keys(values)), settings.IsForFirstStart) {
		return true, nil
	}
	hasWAL := false
	_ = u.waitWhileRunning(ctx, "a WAL", func(ctx context.Context) (err error) { // The caller waits longer for a slow join.
		if hasWAL, err = u.source.hasWAL(ctx); !hasWAL {
			return cmp.Or(err, errors.New("there is none"))
		}
		return nil
	})
	if !hasWAL {
		return false, ctx.Err()
	}
	return true, u.source.files.settle(ctx)
}

// waitWhileRunning also returns nil if the process ends first.
func (u *foundEtcd) waitWhileRunning(ctx context.Context, what string, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	return lab.Until(ctx, what, func(ctx context.Context) error {
		state, err := u.State(ctx)
		if err != nil || !state.Running {
			return err
		}
		return try(ctx)
	})
}

// ownHost is the found.Shell of the agent's machine. Its errors have no arguments, which may be long scripts.
type ownHost struct{}

func (ownHost) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	var complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.Dir = c.Dir
	cmd.Stdin = c.Stdin
	cmd.Stdout = cmp.Or(c.Stdout, io.Discard)
	cmd.Stderr = &complaint
	if err := cmd.Run(); err != nil {
		return lab.Output{}, fmt.Errorf("%w: %s", err, bytes.TrimSpace(complaint.Bytes()))
	}
	return lab.Output{}, nil
}
