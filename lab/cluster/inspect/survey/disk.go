package survey

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

//go:embed disk.sh
var diskScript string

// neededInodes is more than the files and directories of a new member.
const neededInodes = 16

func (rd *Reader) readDisk(ctx context.Context, h lab.Host, dir string) Disk {
	read := hostfs.Read(diskScript, dir)
	out, err := h.Run(ctx, read)
	if err != nil {
		return Disk{Dir: dir, Unknown: describeUnread(hostfs.WithoutScript(err, read))}
	}
	disk := parseDisk(dir, string(out.Stdout))
	if rd.env.Spec.Target().IsConfined { // A tool container may have other mounts than the member.
		disk.IsReadOnly = false
	}
	return disk
}

func parseDisk(dir, said string) Disk {
	unexpected := Disk{Dir: dir, Unknown: fmt.Sprintf("unexpected df output: %.200q", said)}
	df, rest, _ := strings.Cut(said, "\n")
	var device string
	var size, used, free, inodes, freeInodes, wal, nextWAL int64
	if _, err := fmt.Sscan(df, &device, &size, &used, &free); err != nil {
		return unexpected
	}
	if _, err := fmt.Sscan(rest, &inodes, &freeInodes, &wal, &nextWAL); err != nil {
		return unexpected
	}

	// A device may be mounted in several places. File systems without one, such as tmpfs, differ only in their mount points.
	id := device
	if !strings.HasPrefix(device, "/") {
		_, mountPoint, _ := strings.Cut(df, "%")
		id += " " + strings.TrimSpace(mountPoint)
	}
	return Disk{
		Dir: dir, ID: id, Free: max(0, free) << 10, WALSize: wal << 10, NextWALSize: nextWAL << 10,
		LacksInodes: inodes > 0 && freeInodes < neededInodes,
		IsReadOnly:  strings.Contains(rest, "read-only"),
	}
}
