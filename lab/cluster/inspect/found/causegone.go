package found

import (
	"cmp"
	"context"
	"net/netip"
	"path"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// retestCause tests the cause of the last failed start again. The log stays the same until the next start, which may be
// unsafe without a repair. What can't be tested is neither gone nor seen to remain.
func (s *Server) retestCause(ctx context.Context, h lab.Host) {
	s.isRetested = true
	switch kind := s.Cause.Kind; {
	case !s.Cause.IsFound():
	case s.Cause.IsLimit():
		s.retestLimit(ctx, h)
	case kind == cause.BadSetting:
		s.retestSetting(ctx, h)
	case kind == cause.Permission:
		s.retestPermission(ctx, h)
	case kind == "":
		s.CauseIsGone = cause.WasStarting(s.log) && s.hasChanged(ctx, h, lastStart, s.listAllDefinitions()...)
	default:
		s.causeRemains = kind == cause.NoBinary && s.lacksBinary
		isReconfigured := s.isReconfigured(ctx, h)
		s.CauseIsGone = isReconfigured || s.isCauseGone(ctx, h)
	}
}

func (s *Server) retestPermission(ctx context.Context, h lab.Host) {
	closed, wasOpened := s.testParents(ctx, h)
	if closed != "" {
		s.Cause.Kind = cause.ClosedParent
		s.Cause.Path = closed
		return
	}
	s.CauseIsGone = wasOpened || s.isFileReadable(ctx, h) || s.isDataUsableAgain(ctx, h)
}

func (s *Server) isCauseGone(ctx context.Context, h lab.Host) bool {
	switch s.Cause.Kind {
	case cause.PortInUse:
		return s.isPortFreed(ctx, h)
	case cause.UnknownFlag:
		hidesNoFlags := len(s.Mounts) > 0 || s.ReadInstalledRelease(ctx, h) != "" // a script may add some
		return hidesNoFlags && s.isFlagRemoved()
	case cause.NoBinary:
		return strings.Contains(s.Cause.Line, s.Binary+": ") && s.ReadInstalledRelease(ctx, h) != ""
	case cause.TooOld:
		return s.Cause.Needed != "" && s.ReadInstalledRelease(ctx, h) == versions.Minor(s.Cause.Needed)
	case cause.V2Content:
		return s.ReadInstalledRelease(ctx, h) == "3.5"
	case cause.MountPoint:
		return strings.HasPrefix(s.WALDir, s.Cause.Subject()+"/") && s.Cause.Subject() != ""
	case cause.DiskFull:
		return s.hasRoomAgain(ctx, h)
	case cause.Certificate:
		return s.isFileReadable(ctx, h)
	}
	return false
}

func (s *Server) isPortFreed(ctx context.Context, h lab.Host) bool {
	if s.Supervision.OwnAddresses {
		return false
	}
	address, err := netip.ParseAddrPort(s.Cause.Subject())
	if err != nil || address.Addr().IsUnspecified() { // then a listener at any address may be in the way
		return false
	}
	listens, err := lab.IsListening(ctx, h, address.String())
	return err == nil && !listens
}

func (s *Server) isFlagRemoved() bool {
	flag := s.Cause.Subject()
	command := strings.Join(s.Argv, " ")
	isKnown := command != "" && !strings.Contains(command, unknownMark) && !s.Supervision.Immutable
	return flag != "" && isKnown && !strings.Contains(command, "-"+flag)
}

// asItsUser begins a script whose first argument is the user of a server.
const asItsUser = `user=$1; run() { if [ -z "$user" ]; then "$@"; else runuser -u "$user" -- "$@"; fi; }; `

// ReadInstalledRelease returns a minor version, or nothing. It runs no script, which might ignore --version.
func (s *Server) ReadInstalledRelease(ctx context.Context, h lab.Host) string {
	if !path.IsAbs(s.Binary) || !IsEtcdName(path.Base(s.Binary)) || len(s.Mounts) > 0 {
		return ""
	}
	return versions.Minor(survey.ReadBinary(ctx, h, s.Binary, s.User).Version)
}

// hasRoomAgain wants inodes, and room for a second database and two WAL files. It can't see quotas.
func (s *Server) hasRoomAgain(ctx context.Context, h lab.Host) bool {
	if strings.Contains(s.Cause.Line, "quota") {
		return false
	}
	const script = `for dir in "$2" "$3"; do
	until [ -e "$dir" ]; do dir=$(dirname -- "$dir"); done # A first start may not have got as far as making it.
	read -r blocks size inodes free <<END
$(stat -f -c '%a %S %c %d' -- "$dir")
END
	[ $((blocks * size)) -gt "$1" ] || exit
	[ "$inodes" = 0 ] || [ "$free" -gt 100 ] || exit
done
echo yes`
	needed := strconv.FormatInt(s.Stored.Size+128<<20, 10)
	return s.run(ctx, h, script, needed, s.DataDir, cmp.Or(s.WALDir, s.DataDir)) != ""
}

// isFileReadable is for a certificate or key that etcd could not open. A container may see other files than its host.
func (s *Server) isFileReadable(ctx context.Context, h lab.Host) bool {
	if len(s.Mounts) > 0 {
		return false
	}
	for key, file := range s.Settings.All {
		if strings.HasSuffix(key, "-file") && path.IsAbs(file) && strings.Contains(s.Cause.Line, " "+file+": ") {
			return s.run(ctx, h, asItsUser+`run sh -c 'test -s "$1" -a -r "$1"' sh "$2" && echo yes`, s.User, file) != ""
		}
	}
	return false
}

// isDataUsableAgain is for data that etcd was not allowed to use. It also wants a change on the way to that data, because the test
// doesn't see what a sandbox or SELinux denies.
func (s *Server) isDataUsableAgain(ctx context.Context, h lab.Host) bool {
	denied := s.Cause.FindDeniedData(s.DataDir, s.WALDir)
	if denied == "" || !s.HasDir || len(s.Mounts) > 0 {
		return false
	}
	var way []string
	for dir := denied; dir != "/"; dir = path.Dir(dir) {
		way = append(way, dir)
	}
	const script = asItsUser + `shift
denied=$(run find -H "$@" '(' ! -readable -o ! -writable ')' -print -quit) && [ -z "$denied" ] && echo yes`
	return s.hasChanged(ctx, h, lastStart, way...) && s.run(ctx, h, script, s.User, s.DataDir, cmp.Or(s.SeparateWAL(), s.DataDir)) != ""
}
