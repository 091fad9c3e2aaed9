package datadir

import (
	"context"
	_ "embed"
	"path"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// A deleted file lasts as long as a process has it open. So the files of a member are pinned during its stop: each is held open
// by a process that sleeps for a day, and outlives a killed etcdrill. Unlike a copy, they then have all writes up to etcd's end.

//go:embed pin.sh
var pinScript string

// Pin pins the files of a running member, and the data that operations have set aside on its host. It replaces earlier pins.
func Pin(ctx context.Context, m *lab.Node, place Place) error {
	return runPinScript(ctx, m, "pin", place.Member, place.WAL, m.AsidePath(""))
}

// PutBackPinned writes the pinned files of a stopped member that are no longer at their paths. It can be repeated.
func PutBackPinned(ctx context.Context, m *lab.Node) error { return runPinScript(ctx, m, "put_back") }

// Unpin ends the processes of Pin, if there are any.
func Unpin(ctx context.Context, m *lab.Node) error { return runPinScript(ctx, m, "unpin") }

func runPinScript(ctx context.Context, m *lab.Node, action string, args ...string) error {
	script := hostfs.ReadAndChange(pinScript, append([]string{action, path.Join(m.Host.Dir(), "pinned")}, args...)...)
	_, err := m.Host.Run(ctx, script)
	return hostfs.WithoutScript(err, script)
}
