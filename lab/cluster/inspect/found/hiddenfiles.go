package found

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// HidingDropIn is a drop-in of an earlier etcdrill. It starts etcd with a configuration file, so the owner's files have no effect.
type HidingDropIn struct {
	File   string
	Config string // which it names
	// Owners are the files that would count without it. It is empty if they can't be evaluated.
	Owners []string
	// Settings are those of the owner's files.
	Settings map[string]string `json:"-"`
	// Differing are the keys in which they differ from those in effect, without those that only a first start reads.
	Differing []string
}

// The drop-in has this name, and begins with this text.
const (
	hidingName = "settings.conf"
	hidingMark = "# etcdrill has changed the settings of this member."
)

// IsHiding tells that the file is a HidingDropIn.
func (f StartFile) IsHiding() bool {
	return path.Base(f.Path) == hidingName && strings.HasPrefix(f.Text, hidingMark)
}

// WithoutHiding returns the files as they would be without a HidingDropIn.
func (f StartFiles) WithoutHiding() StartFiles {
	f = f.Clone()
	f.Files = slices.DeleteFunc(f.Files, StartFile.IsHiding)
	return f
}

// findHidingDropIn sets s.HidingDropIn. It asks the host only if the unit has a drop-in of that name.
func (s *Server) findHidingDropIn(ctx context.Context, h lab.Host) error {
	if !slices.ContainsFunc(s.unit.listFiles(), func(file string) bool { return path.Base(file) == hidingName }) {
		return nil
	}
	files, err := ReadUnitFiles(ctx, h, s.Unit, s.Next().Binary)
	at := slices.IndexFunc(files.Files, StartFile.IsHiding)
	if err != nil || at < 0 {
		return err
	}
	present := s.Next().Settings
	if !strings.Contains(files.Files[at].Text, "--config-file "+present.Config) || present.Config == "" { // A later drop-in has replaced it.
		return nil
	}

	owners, err := files.WithoutHiding().complete(ctx, h)
	if err != nil {
		return err
	}
	start, err := owners.Evaluate()
	if start.Config == present.Config { // The unit itself names that file.
		return nil
	}
	s.HidingDropIn = &HidingDropIn{File: files.Files[at].Path, Config: present.Config}
	if err != nil {
		return nil // That is a part of the finding.
	}

	changes := settings.ListChanges(present.All, start.All)
	maps.DeleteFunc(changes, func(key, _ string) bool { return settings.IsForFirstStart(key) })
	s.HidingDropIn.Settings = start.All
	s.HidingDropIn.Differing = slices.Sorted(maps.Keys(changes))
	for _, file := range owners.Files {
		if strings.Contains(file.Text, "ETCD_") || strings.Contains(file.Text, " --") || file.Path == start.Config {
			s.HidingDropIn.Owners = append(s.HidingDropIn.Owners, file.Path)
		}
	}
	return nil
}
