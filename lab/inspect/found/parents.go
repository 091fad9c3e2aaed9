package found

import (
	"context"
	_ "embed"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
)

//go:embed parents.sh
var parentsScript string

// findClosedParents finds the directory to blame where etcd lacks a permission above its data. A new owner of the data
// would not help then.
func (o *Host) findClosedParents(ctx context.Context, h lab.Host) {
	for _, s := range o.Servers {
		if s.Cause.Kind != cause.Permission || s.User == "" || s.DataDir == "" || s.DataDir != s.Settings.DataDir {
			continue
		}
		dir := strings.TrimSuffix(s.run(ctx, h, parentsScript, s.User, s.DataDir), "\n")
		if dir != "" {
			s.Cause.Kind = cause.ClosedParent
			s.Cause.Path = dir
		}
	}
}
