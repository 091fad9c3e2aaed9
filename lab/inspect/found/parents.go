package found

import (
	"context"
	_ "embed"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

//go:embed parents.sh
var parentsScript string

// findClosedParents finds the directory to blame where etcd lacks a permission above its data. A new owner of the data
// would not help then. It also notices that the way to a missing data directory has been opened since.
func (o *Host) findClosedParents(ctx context.Context, h lab.Host) {
	for _, s := range o.Servers {
		if s.Cause.Kind != cause.Permission || s.User == "" || s.DataDir == "" || s.DataDir != s.Settings.DataDir {
			continue
		}
		dir, isTested := strings.CutSuffix(s.run(ctx, h, parentsScript, s.User, s.DataDir), "\n")
		lacksDir := s.Data == survey.Missing && !s.HasDir
		switch {
		case dir != "":
			s.Cause.Kind = cause.ClosedParent
			s.Cause.Path = dir
		case isTested && lacksDir && s.Cause.DeniesListing(s.DataDir):
			s.CauseIsGone = true
		}
	}
}
