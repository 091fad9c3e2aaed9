package found

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/versions"
)

// NextStart says whether a running server would start again with what is on disk now. See also FindHazards.
type NextStart struct {
	Tested   bool
	Problem  string // why it would not
	Untested string // why that is not known
	ByHand   bool   // it runs beside its unit, which may start it as another user
}

//go:embed nextstart.sh
var nextStartScript string

func (s *Server) noteUnit(u unit) {
	isIdle := u["ActiveState"] == "inactive" || u["ActiveState"] == "failed" || u["SubState"] == "auto-restart"
	s.NextStart.ByHand = isIdle && s.PID != 0 && s.Container == "" && !s.InPod
	switch {
	case u["LoadState"] == "masked":
		s.NextStart.Problem = "its unit is masked"
	case s.NextStart.ByHand:
		s.NextStart.Untested = "it was started by hand, outside of " + s.Unit
	case u["NeedDaemonReload"] == "yes":
		s.NextStart.Untested = "unit files have changed since systemctl daemon-reload"
	}
	for _, key := range []string{"MemoryLimit", "MemoryMax"} {
		if limit, err := strconv.ParseInt(u[key], 10, 64); err == nil {
			s.Pressure.MemoryLimit = limit
		}
	}
}

// testNextStart relies on the running process: it has started with these settings, if they are unchanged.
func (s *Server) testNextStart(ctx context.Context, h lab.Host) {
	result := &s.NextStart
	if s.PID == 0 || s.DataDir == "" {
		return
	}
	if err := s.ReadVolatile(ctx, h); err != nil {
		result.Untested = err.Error()
	}
	next := s.Next()
	var files []string
	for _, key := range slices.Sorted(maps.Keys(next.Settings.All)) {
		if file := next.Settings.All[key]; strings.HasSuffix(key, "-file") && path.IsAbs(file) {
			files = append(files, s.HostPath(file))
		}
	}

	args := []string{strconv.Itoa(s.PID), "", s.DataDir, s.WALDir, strings.Join(files, "\n")}
	if s.startsPlainBinary(ctx, h) {
		args[1] = next.Binary
		args = append(args, next.argv[1:]...)
	}
	for line := range strings.Lines(runScript(ctx, h, nextStartScript, args...)) {
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); word {
		case "tested":
			result.Tested = true
		case "problem":
			result.Problem = cmp.Or(result.Problem, rest)
		case "version":
			result.Untested = cmp.Or(result.Untested, describeNewRelease(rest, s.Answer.Status.Version))
		}
	}
	result.Untested = cmp.Or(result.Untested, s.describeChanges(ctx, h))
}

// startsPlainBinary is false for a script, which might ignore --version.
func (s *Server) startsPlainBinary(ctx context.Context, h lab.Host) bool {
	next := s.OnDisk
	if next == nil || s.InPod || s.InContainer() || !isEtcdName(path.Base(next.Binary)) {
		return false
	}
	return len(next.Unknown) == 0 && runScript(ctx, h, `[ ! -e "$1" ] || head -c 4 -- "$1" | grep -q ELF && echo yes`, next.Binary) != ""
}

func describeNewRelease(said, running string) string {
	installed, err := settings.ReleaseIn([]byte(said))
	if err != nil || running == "" || versions.Minor(installed) == versions.Minor(running) {
		return ""
	}
	return fmt.Sprintf("it runs etcd %s, and %s is installed", running, installed)
}

// describeChanges says why the running process proves nothing about the next one.
func (s *Server) describeChanges(ctx context.Context, h lab.Host) string {
	if s.OnDisk == nil {
		return "etcdrill can't follow how it is started"
	}
	// The process doesn't show what it has read from a file.
	const isOlder = `ran=$(sed 's/.*) //' "/proc/$1/stat" | awk '{getline up <"/proc/uptime"; print int(up - $20 / 100)}') &&
changed=$(stat -Lc %Y -- "$2") && [ $(($(date +%s) - changed + 1)) -ge "$ran" ] && echo older`
	if file := s.HostPath(s.Settings.Config); file != "" && runScript(ctx, h, isOlder, strconv.Itoa(s.PID), file) == "" {
		return file + " may have changed since it started"
	}

	changed := slices.DeleteFunc(ListDifferences(s.Settings.All, s.OnDisk.Settings.All), func(key string) bool {
		return strings.HasPrefix(key, "initial-cluster") || key == settings.ForceNewCluster || slices.Contains(s.OnDisk.Unknown, key)
	})
	if len(changed) > 0 {
		return lab.JoinFirst(changed, 4) + " changed since it started"
	}
	return ""
}

// ListDifferences lists the keys in which two sets of settings differ.
func ListDifferences(a, b map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return settings.SameValue(key, a[key], b[key]) })
}
