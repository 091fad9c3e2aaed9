package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// source is the lab.SettingsSource of a unit.
//
// Operations write, move and restore one file, supervisor.Program.Config. If that is the owner's configuration file, it is edited
// at once. Otherwise it is wantedFile, and each start brings the owner's files into line with it. In both cases, the settings for a
// first start are in the owner's files only until etcd has its WAL.
type source struct {
	files  ownerFiles
	member *supervisor.Member
}

// NewSource returns nil for a member whose agent doesn't edit the owner's files.
func NewSource(h found.Shell, p supervisor.Program) lab.SettingsSource {
	if !p.Member.EditsFiles {
		return nil
	}
	return newSource(h, p)
}

func newSource(h found.Shell, p supervisor.Program) source {
	unit := unitFiles{Unit: p.Unit, Binary: p.Member.Command, Config: p.Member.Config}
	return source{files: ownerFiles{host: h, dir: p.Dir, unitFiles: unit}, member: p.Member}
}

func (s source) adopted() map[string]string {
	return settings.Found(&lab.Node{Etcd: lab.Etcd{Started: s.member.All}}).Flat()
}

// listLasting lists the changes that stay after a start.
func (s source) listLasting(wanted map[string]string) map[string]string {
	changes := settings.ListChanges(s.adopted(), wanted)
	maps.DeleteFunc(changes, func(key, _ string) bool { return settings.IsForFirstStart(key) })
	return changes
}

// listForFirstStart lists what a start without data needs. The adopted settings can't stand for the files here, because a process
// that has joined still has those of its first start.
func (s source) listForFirstStart(wanted map[string]string) map[string]string {
	values := settings.ListChanges(s.adopted(), wanted)
	maps.DeleteFunc(values, func(key, _ string) bool { return !settings.IsForFirstStart(key) })
	if wanted["initial-cluster-state"] != settings.StateExisting {
		return values
	}
	values["initial-cluster-state"] = settings.StateExisting
	if members := wanted["initial-cluster"]; members != "" {
		values["initial-cluster"] = members
	}
	delete(values, "initial-cluster-token") // A member that joins doesn't need it, and the file may be readable by all.
	return values
}

// Preview implements lab.SettingsSource.
func (s source) Preview(ctx context.Context, wanted map[string]string, isEmpty bool) ([]string, error) {
	if s.member.Spare {
		return nil, nil // Its files are not the owner's yet.
	}
	lasting := s.listLasting(wanted)
	if len(lasting) == 0 && !isEmpty {
		return nil, nil
	}
	files, err := s.files.read(ctx)
	if errors.Is(err, fs.ErrNotExist) { // The configuration file of a removed member comes back when it joins.
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := s.checkFollowed(files); err != nil {
		return nil, err
	}

	var lines []string
	for _, key := range slices.Sorted(maps.Keys(lasting)) {
		edited, err := files.With(map[string]string{key: lasting[key]})
		if err != nil {
			return nil, lab.Failf("%s. Make that change yourself, and try again", err)
		}
		for _, file := range edited.ListChanged(files) {
			lines = append(lines, settings.DescribeEdit(key, lasting[key], file.Path))
		}
		files = edited
	}
	if !isEmpty {
		return lines, nil
	}

	edited, err := files.With(s.listForFirstStart(wanted))
	if err != nil {
		return nil, lab.Failf("%s. It needs that setting to join: have the unit read it from an EnvironmentFile", err)
	}
	for _, file := range edited.ListChanged(files) {
		lines = append(lines, "set initial-cluster in "+file.Path+" for one start, and then put the old values back")
	}
	return lines, nil
}

// checkFollowed refuses files that don't show where the member gets its settings. An edit could then have no effect, or add a
// flag that etcd refuses beside a hidden variable.
func (s source) checkFollowed(files found.StartFiles) error {
	const usualKey = "listen-client-urls"
	start, err := files.Evaluate()
	if err == nil && start.All[usualKey] == "" && s.member.All[usualKey] != "" {
		err = fmt.Errorf("its files don't set %s, which the process has", usualKey)
	}
	if err != nil {
		return lab.Failf("its settings must change, but etcdrill can't follow how %s starts etcd: %s. "+
			"Have the unit start etcd directly, with flags, an EnvironmentFile or a configuration file", s.files.Unit, err)
	}
	return nil
}

// Write implements lab.SettingsSource.
func (s source) Write(ctx context.Context, text []byte) error {
	parsed, err := settings.ParseConfigFile(text)
	if err != nil {
		return err
	}
	wanted := parsed.Flat()
	if s.files.Config != "" {
		if err := s.editConfig(ctx, wanted, text); err != nil {
			return err
		}
	}
	if s.member.Spare { // Its files are new, and must not keep the member list of the peer from which they were copied.
		if err := s.keep(ctx, map[string]string{"initial-cluster": wanted["initial-cluster"]}); err != nil {
			return err
		}
	}
	if err := s.holdBackEmpty(ctx); err != nil {
		return err
	}
	return s.files.writePrivate(ctx, path.Join(s.files.dir, wantedFile), string(text))
}

// holdBackEmpty keeps the end of the lab from starting a member without data. Only the agent gives it the settings for joining.
func (s source) holdBackEmpty(ctx context.Context) error {
	if hasWAL, err := s.hasWAL(ctx); err != nil || hasWAL {
		return err
	}
	return s.files.writePrivate(ctx, path.Join(s.files.dir, supervisor.StoppedFile), "")
}

// editConfig makes the lasting changes in the owner's configuration file. If an operation has set that aside, it comes back first.
func (s source) editConfig(ctx context.Context, wanted map[string]string, text []byte) error {
	template := path.Join(s.files.dir, supervisor.ConfigTemplate)
	if err := s.files.run(ctx, "", `[ -e "$2" ] || copy "$1" "$2"`, template, s.files.Config); err != nil {
		return err
	}
	file, err := found.ReadStartFile(ctx, s.files.host, s.files.Config, found.ConfigFile)
	if err != nil {
		return err
	}
	present, err := settings.ParseConfigFile([]byte(file.Text))
	if err != nil { // It is damaged, so the settings come from a backup.
		return s.files.run(ctx, string(text), `rewrite - "$1"`, s.files.Config)
	}

	changes := settings.ListChanges(present.Flat(), wanted)
	maps.DeleteFunc(changes, func(key, value string) bool {
		isMadeAbsolute := path.IsAbs(value) && !path.IsAbs(present.Flat()[key]) && value == s.member.All[key]
		return settings.IsForFirstStart(key) || isMadeAbsolute
	})
	return s.keep(ctx, changes)
}

// keep changes settings in the files at once. No later start takes that back.
func (s source) keep(ctx context.Context, values map[string]string) error {
	files, err := s.files.read(ctx)
	if err != nil {
		return err
	}
	edited, err := files.With(values)
	if err != nil {
		return err
	}
	return s.files.write(ctx, files, edited, newTime)
}
