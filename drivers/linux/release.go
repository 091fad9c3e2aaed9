package linux

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/drivers/internal/netfilter"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
)

// adoptedFile, in the lab's directory on a host, has supervisor.Held.
const adoptedFile = "adopted"

// noteHeld notes what was adopted, for ReleasePrograms.
func noteHeld(setup *hostfs.Batch, n Node, member supervisor.Program) error {
	held := supervisors.NewHeld(member)
	if _, there := n.Units[lab.ProgramKubelet]; there {
		held.Kubelet = true
	}
	for _, program := range []string{lab.ProgramRuntime, lab.ProgramKubelet} {
		if u := n.Units[program]; u != "" {
			held.Runs = append(held.Runs, u)
		}
	}
	if n.Found != nil && n.Found.Stopped {
		setup.Write(path.Join(n.Dir, supervisor.StoppedFile), 0o600, "")
	}
	data, err := json.Marshal(held)
	setup.Write(path.Join(n.Dir, adoptedFile), 0o600, string(data))
	return err
}

// refuseHeld refuses a host on which another lab or command holds the same programs. Other clusters there don't count.
func refuseHeld(ctx context.Context, h lab.Host, n Node) error {
	unit := n.Units[lab.ProgramEtcd]
	argv := []string{"find", path.Join(supervisor.DropInDir, unit+".d"), path.Dir(h.Dir()), "-maxdepth", "2",
		"-name", "*etcdrill-*.conf", "-o", "-name", adoptedFile}
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: argv})
	if exit := (*lab.ExitError)(nil); err != nil && (!errors.As(err, &exit) || exit.Code != 1) { // no such directory
		return err
	}

	for line := range strings.Lines(string(out.Stdout)) {
		file := strings.TrimSpace(line)
		var other supervisor.Held
		data, err := lab.ReadFile(ctx, h, file)
		if err != nil || json.Unmarshal(data, &other) != nil || overlaps(other, n) {
			return fmt.Errorf("%s: already in use by another etcdrill lab or command: %s", h.Name(), file)
		}
	}
	return nil
}

func overlaps(a supervisor.Held, n Node) bool {
	return a.Kubelet || a.Unit == n.Units[lab.ProgramEtcd] || a.Config == n.config()
}

// KeepStopped makes sure that the end of a single command starts no member that the command has found stopped. Either
// a step has started it, or a rollback has stopped it again.
func KeepStopped(ctx context.Context, r Record, h lab.Host) error {
	at := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.Name == h.Name() && n.Found != nil && n.Found.Stopped })
	if at < 0 || !r.Spec.IsDirect() {
		return nil
	}
	return lab.WriteFile(ctx, h, path.Join(r.Nodes[at].Dir, supervisor.StoppedFile), 0o600, nil)
}

// ReleasePrograms leaves what was adopted on a host to itself: nothing holds its units,
// Pods and links any more, and its programs run. nil where nothing was adopted.
func ReleasePrograms(ctx context.Context, h lab.Host, id string) error {
	data, err := lab.ReadFile(ctx, h, path.Join(h.Dir(), adoptedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	was := supervisor.Held{Lab: id}
	if err := json.Unmarshal(data, &was); err != nil {
		return fmt.Errorf("%s: %s: %w", h.Name(), adoptedFile, err)
	}
	return errors.Join(supervisors.Release(ctx, h, was), netfilter.Remove(ctx, h, id))
}
