package gameday

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/kube"
)

//go:embed stop.sh
var stopScript string

// reset takes a host back to its recorded settings, stopped and without data. A failed repair may have left anything, but
// from there the restore is an ordinary one. Each part can be repeated.
type reset struct {
	Member
	host    lab.Host
	servers []*found.Server // what has become of the member
	changed []File          // as they were
	added   []string
}

func (r *reset) compareFiles(ctx context.Context) error {
	var paths []string
	for _, f := range r.Files {
		paths = append(paths, f.Path)
	}
	now, err := readFiles(ctx, r.host, r.Unit, paths...)
	for _, was := range r.Files {
		if !slices.ContainsFunc(now, func(f File) bool { return f.Path == was.Path && bytes.Equal(f.Content, was.Content) }) {
			r.changed = append(r.changed, was)
		}
	}
	for _, f := range now {
		// These have an effect just by being there.
		isActive := strings.Contains(f.Path, "/systemd/system/") || path.Dir(f.Path) == kube.ManifestDir
		if isActive && !slices.Contains(paths, f.Path) {
			r.added = append(r.added, f.Path)
		}
	}
	return err
}

func (r *reset) listSteps() (steps []string) {
	for _, f := range r.changed {
		steps = append(steps, fmt.Sprintf("put back %s on %s", f.Path, r.Host))
	}
	for _, file := range r.added {
		steps = append(steps, fmt.Sprintf("set aside %s on %s", file, r.Host))
	}
	return steps
}

func (r *reset) stop(ctx context.Context) error {
	args := []string{r.Unit}
	for _, s := range r.servers {
		if s.PID > 0 {
			args = append(args, strconv.Itoa(s.PID))
		}
	}
	return runScript(ctx, r.host, hostfs.Define(map[string]string{"PEER_URL": r.PeerURL})+stopScript, args...)
}

// apply keeps what it replaces in directories whose names begin with kept.
func (r *reset) apply(ctx context.Context, kept string) error {
	if err := r.putFilesBack(ctx, kept+"-settings"); err != nil {
		return err
	}
	start := `systemctl unmask -q "$1"; systemctl daemon-reload; systemctl reset-failed "$1"; :`
	if r.Unit == "" {
		const park = `mkdir -p -m 700 -- "${2%/*}" && move "$1" "$2"`
		if err := runScript(ctx, r.host, park, kube.ManifestPath(lab.ProgramEtcd), kube.ParkedManifest); err != nil {
			return err
		}
		start = `systemctl start "$1"`
	}
	if r.Enabled {
		start += ` && systemctl enable -q "$1"`
	}
	if err := runScript(ctx, r.host, asideScript, "move", r.DataDir, r.WALDir, kept); err != nil {
		return err
	}
	return runScript(ctx, r.host, start, cmp.Or(r.Unit, "kubelet"))
}

func (r *reset) putFilesBack(ctx context.Context, kept string) error {
	const keep = `[ -f "$1" ] || exit 0; umask 077; mkdir -p -- "$2${1%/*}" && cp -p -- "$1" "$2$1" && flush "$2$1"`
	for _, file := range r.added {
		if err := runScript(ctx, r.host, keep+` && rm -- "$1"`, file, kept); err != nil {
			return err
		}
	}
	for _, f := range r.changed {
		if err := runScript(ctx, r.host, keep, f.Path, kept); err != nil {
			return err
		}
		if err := lab.WriteFile(ctx, r.host, f.Path, f.Mode, f.Content); err != nil {
			return err
		}
		if err := runScript(ctx, r.host, `chown -- "$1" "$2"`, f.Owner, f.Path); err != nil {
			return err
		}
	}
	return nil
}
