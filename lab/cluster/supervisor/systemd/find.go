// Package systemd supervises programs that are the process of a unit: an etcd that people have installed, and those of labs.
package systemd

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Supervisor is systemd.
type Supervisor struct{}

// Name implements found.Supervisor.
func (Supervisor) Name() string { return "systemd" }

// Runs implements found.Supervisor.
func (Supervisor) Runs(s *found.Server) bool { return s.Unit != "" && !s.InPod }

// Find implements found.Supervisor. It also finds the units that make a container.
func (Supervisor) Find(ctx context.Context, h lab.Host, r *found.Reader) error {
	for _, u := range r.Units {
		s := readUnit(r, u)
		if s == nil || isSpare(ctx, h, r, u, s) {
			continue
		}
		switch running := r.Add(s); {
		case running == nil:
		case running.InPod:
			running.Unit = "" // an old one, from before the Pod
		default:
			running.RunsContainer = running.RunsContainer || s.RunsContainer
			running.KeepOnDisk(s)
		}
	}
	for _, s := range r.Host.Servers {
		noteUnit(s, r.FindUnit(s.Unit))
	}
	return nil
}

// readUnit returns nil for a unit that starts no etcd.
func readUnit(r *found.Reader, u found.SystemdUnit) *found.Server {
	id := u["Id"]
	binary := ""
	mayRunEtcd := strings.Contains(id, "etcd") || slices.Contains(r.Named, id) ||
		regexp.MustCompile(`argv\[\]=(\S*[/_-])?etcd[^ /]* `).MatchString(u["ExecStart"])
	for _, s := range r.Host.Servers {
		if s.Unit != id || s.PID != u.PID() {
			continue
		}
		mayRunEtcd = true
		if len(s.Argv) > 0 && path.IsAbs(s.Argv[0]) {
			binary = s.Argv[0]
		}
	}
	if !mayRunEtcd {
		return nil
	}

	began, err := r.ReadStart(u, binary)
	s := &found.Server{Unit: id, Mounts: began.Mounts, RunsContainer: began.MakesContainer, Files: began.Files,
		Record: survey.Record{Wanted: u.IsWanted(), Starting: u.Runs(), Restarting: strings.HasPrefix(u["SubState"], "auto-restart")}}
	if err != nil && isMeantForEtcd(u) {
		s.Problem = fmt.Sprintf("unit %s: %s", id, err)
		return s
	}
	if err != nil || !found.IsServer(began.Argv) {
		return nil
	}

	s.Source = "unit " + id
	if path.IsAbs(began.Argv[0]) && !began.MakesContainer {
		s.Binary = s.HostPath(began.Argv[0])
	}
	r.ReadSettings(s, began)
	return s
}

// isMeantForEtcd tells a member's unit that can't be followed from that of a backup job.
func isMeantForEtcd(u found.SystemdUnit) bool {
	return found.IsEtcdName(strings.TrimSuffix(u["Id"], ".service")) || strings.Contains(u["ExecStart"], "/etcd-wrapper ")
}

// isSpare tells whether etcdrill has prepared a unit on a host that has no member.
func isSpare(ctx context.Context, h lab.Host, r *found.Reader, u found.SystemdUnit, s *found.Server) bool {
	hasSettings := s.Problem == ""
	isOfLab := strings.HasPrefix(u["Id"], "etcdrill-")
	if hasSettings && (u.IsWanted() || isOfLab) {
		return false
	}
	text, err := r.ReadFile(u["FragmentPath"])
	isInstalled := strings.Contains("\n"+string(text), "\n"+settings.InstalledMark)
	if err != nil || !isInstalled && !isOfLab {
		return false
	}
	if !hasSettings {
		return true
	}
	printed, err := found.ReadOutput(ctx, h, `exists "$1/member" || echo empty`, s.DataDir)
	return err == nil && printed != ""
}

// noteUnit takes what the state of its unit says about a member.
func noteUnit(s *found.Server, u found.SystemdUnit) {
	s.User = u["User"]
	s.Enabled = u["UnitFileState"] == "enabled"
	s.Boot = u.CheckBoot()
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

// Describe implements found.Supervisor.
func (Supervisor) Describe(s *found.Server) found.Supervision {
	d := found.Supervision{Title: "unit " + s.Unit, Service: s.Unit, Definition: s.Unit, Resettable: true,
		AfterEdit: " and its environment files, and run systemctl daemon-reload"}
	for dir, m := range s.DataMounts {
		if strings.Contains(m.Host, "/systemd-private-") {
			d.Volatile = survey.Volatile{Why: dir + " is in the PrivateTmp of its unit", Fix: "Once that has worked, give it another directory"}
			break
		}
	}
	return d
}

// ReadLog implements found.Supervisor.
func (Supervisor) ReadLog(ctx context.Context, h lab.Host, s *found.Server) ([]byte, error) {
	return etcd.ReadJournal(ctx, h, s.Unit, etcd.LogBytes)
}
