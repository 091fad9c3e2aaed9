package containers

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Inspector lets a survey read what the next start needs.
func (p previewed) Inspector() survey.Inspector { return inspector{p.Server(), p.watcher} }

type inspector struct {
	*found.Server
	watcher watcher
}

// ReadBinary goes by the member's log if the tag of its image names no version.
func (i inspector) ReadBinary(ctx context.Context, h lab.Host) survey.Binary {
	binary := i.Server.ReadBinary(ctx, h)
	if binary.Version == "" {
		binary.Version = i.watcher.ReadEtcdVersion(ctx, h)
	}
	return binary
}
