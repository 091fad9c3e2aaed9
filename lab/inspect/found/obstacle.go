package found

import (
	"context"
	"regexp"
	"slices"
	"strings"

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
		s.CauseIsGone = s.isCauseGone(ctx, h)
	}

	kinds := []cause.Kind{cause.NoBinary, cause.UnknownFlag, cause.BadSetting, cause.Certificate, cause.PortInUse, cause.AddressGone}
	if s.CauseIsGone || !slices.Contains(kinds, s.Cause.Kind) {
		return Obstacle{}, nil
	}
	isShadowed, _ := s.isStillShadowed()
	stillLacksBinary := s.Cause.Kind == cause.NoBinary && s.lacksBinary
	return Obstacle{Cause: s.Cause, IsCertain: s.Restarting || isShadowed || stillLacksBinary}, nil
}

// isStillShadowed is about a start that has failed because a setting was both a variable and a flag.
func (s *Server) isStillShadowed() (isShadowed, isKnown bool) {
	named := regexp.MustCompile(`conflicting environment variable.*\b(ETCD_\w+)`).FindStringSubmatch(s.Cause.Line)
	if named == nil {
		return false, false
	}
	flags, err := settings.ParseFlags(s.Argv)
	knowsFlags := err == nil && len(s.Argv) > 0
	isWrapped := len(s.Files) > 0 || len(s.Mounts) > 0 || s.Supervision.HiddenSettings // Scripts and images add variables.
	if !knowsFlags || isWrapped {
		return false, false
	}

	isSet := slices.ContainsFunc(s.env, func(entry string) bool { return strings.HasPrefix(entry, named[1]+"=") })
	for flag := range flags {
		if isSet && settings.VariableOf(flag) == named[1] {
			return true, true
		}
	}
	return false, true
}
