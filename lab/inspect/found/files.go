package found

import (
	"context"
	"encoding/hex"
	"fmt"
	"io/fs"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hostfs"
)

// readScript prints files in hexadecimal, each on a line, because those of /proc tell no length.
const readScript = `for f; do
	if exists "$f"; then { od -An -v -tx1 "$f" || echo unread; } | must tr -d ' \n'; else printf missing; fi
	echo
done`

// files are files of a host that were read with one command: a busy host takes long for each.
type files struct {
	ctx  context.Context
	host lab.Host
	seen map[string]string
}

// fetch reads files that will be needed. It is no error if it can't.
func (f *files) fetch(names []string) {
	out, err := f.host.Run(f.ctx, hostfs.Read(readScript, names...))
	lines := strings.Split(string(out.Stdout), "\n")
	if err != nil || len(lines) != len(names)+1 {
		return
	}
	for i, name := range names {
		f.seen[name] = lines[i]
	}
}

// ReadFile reads a file of the host, unless it has been fetched.
func (f *files) ReadFile(name string) ([]byte, error) {
	text, fetched := f.seen[name]
	if fetched && text == "missing" {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	if data, err := hex.DecodeString(text); fetched && err == nil {
		return data, nil
	}
	return lab.ReadFile(f.ctx, f.host, name)
}
