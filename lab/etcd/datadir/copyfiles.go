package datadir

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// CopyFiles copies the WAL and the databases of a member into a directory of this machine. Of a member that runs
// it copies only the WAL, because its database changes meanwhile. Nothing is put on the host.
func CopyFiles(ctx context.Context, m *lab.Node, running bool, to string) error {
	place, err := FindPlace(ctx, m)
	if err != nil {
		return err
	}
	return place.CopyFiles(ctx, m, running, to)
}

// CopyFiles does the same with any copy on the host of a node.
func (p Place) CopyFiles(ctx context.Context, m *lab.Node, running bool, to string) error {
	out, err := p.list(ctx, m)
	if err != nil {
		return fmt.Errorf("data directory of %s: %w", m.Name, err)
	}
	for line := range strings.Lines(string(out.Stdout)) {
		dir, name, _ := strings.Cut(strings.TrimSpace(line), "/")
		if dir != "wal" && (dir != "snap" || running) || !filepath.IsLocal(name) {
			continue
		}
		if err := os.MkdirAll(filepath.Join(to, dir), 0o700); err != nil {
			return err
		}
		file := path.Join(p.Member, dir, name)
		if dir == "wal" {
			file = path.Join(p.WAL, name)
		}
		if err := copyPacked(ctx, m.Host, file, filepath.Join(to, dir, name)); err != nil {
			return fmt.Errorf("%s of %s: %w", name, m.Name, err)
		}
	}
	return nil
}
