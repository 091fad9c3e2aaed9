package found

import (
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
)

// Obstacle is what has made the last start of a server fail, and what no other data would change.
type Obstacle struct {
	cause.Cause
	// IsCertain says that it was seen to be still there. Otherwise somebody may have fixed it.
	IsCertain bool
}

// FindObstacle reads the log of a stopped server, unless a diagnosis has done that.
func (s *Server) FindObstacle(ctx context.Context, h lab.Host) (Obstacle, error) {
	if s.PID != 0 {
		return Obstacle{}, nil
	}
	if s.Last == "" {
		if err := s.readMessages(ctx, h); err != nil {
			return Obstacle{}, err
		}
		s.retestCause(ctx, h)
	}

	kinds := []cause.Kind{cause.NoBinary, cause.UnknownFlag, cause.BadSetting, cause.Certificate, cause.PortInUse, cause.AddressGone}
	if s.CauseIsGone || !slices.Contains(kinds, s.Cause.Kind) {
		return Obstacle{}, nil
	}
	return Obstacle{Cause: s.Cause, IsCertain: s.Restarting || s.causeRemains}, nil
}

// isStillShadowed is about a start that has failed because a setting was both a variable and a flag.
func (s *Server) isStillShadowed() (isShadowed, isKnown bool) {
	variable := s.Cause.Subject()
	flags, err := settings.ParseFlags(s.Argv)
	knowsFlags := err == nil && len(s.Argv) > 0
	isWrapped := len(s.Files) > 0 || len(s.Mounts) > 0 || s.Supervision.HiddenSettings // Scripts and images add variables.
	if variable == "" || !knowsFlags || isWrapped {
		return false, false
	}

	for flag := range flags {
		if settings.VariableOf(flag) == variable && hasVariable(s.env, variable) {
			return true, true
		}
	}
	return false, true
}
