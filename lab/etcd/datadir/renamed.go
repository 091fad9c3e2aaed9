package datadir

import (
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// renamedMark ends a data directory that stands for a renamed directory "member". No path has that byte, so any command fails
// that gets it by mistake.
const renamedMark = "\x00"

// InRenamed is InDir for a directory "member" that has another name now. Its node is only for reading the WAL and the database.
func InRenamed(m *lab.Node, dir string) *lab.Node { return InDir(m, dir+renamedMark) }

// memberIn is the directory that has snap and wal.
func memberIn(dataDir string) string {
	if renamed, isRenamed := strings.CutSuffix(dataDir, renamedMark); isRenamed {
		return renamed
	}
	return path.Join(dataDir, "member")
}
