package found

import (
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// FindObstacle tests the cause that a survey has read from the messages of a stopped server, unless a diagnosis has done that.
func (s *Server) FindObstacle(ctx context.Context, h lab.Host, said cause.Cause) survey.Obstacle {
	if !s.isRetested && isObstacle(said) {
		s.Cause = said
		s.retestCause(ctx, h)
	}
	if s.CauseIsGone || !isObstacle(s.Cause) {
		return survey.Obstacle{}
	}
	return survey.Obstacle{Cause: s.Cause, IsCertain: s.Restarting || s.causeRemains}
}

// isObstacle leaves out the limits on memory and time, which a member may keep to with other data.
func isObstacle(c cause.Cause) bool {
	return slices.Contains([]cause.Kind{cause.NoBinary, cause.UnknownFlag, cause.BadSetting, cause.Certificate, cause.PortInUse,
		cause.AddressGone, cause.OpenFiles, cause.FileSize, cause.Threads}, c.Kind)
}
