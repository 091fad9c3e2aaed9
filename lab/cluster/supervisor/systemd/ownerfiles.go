package systemd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// ownerFiles edits the files in which the owner of a unit keeps its settings. It notes each edit on the host before it makes it,
// so that any process can take it back.
type ownerFiles struct {
	host found.Shell
	dir  string // of the lab
	unitFiles
}

// unitFiles says which files those are.
type unitFiles struct {
	Unit   string
	Binary string `json:",omitempty"` // by which the unit names etcd
	// Config is the configuration file that has all settings. It is empty if they are flags and variables.
	Config string `json:",omitempty"`
}

// editsFile, in the lab's directory, has the edits.
const editsFile = "edits.json"

// edits are the changes that can still be taken back.
type edits struct {
	unitFiles
	Settings map[string]editedSetting
	Files    map[string]editedFile
	IsDone   bool // All files were written.
}

// editedSetting has the value with which the member was adopted, and the values in the owner's files before and after the edit.
type editedSetting struct{ Found, Before, After string }

type editedFile struct{ Before, After []byte }

func (e edits) listValues() map[string]string {
	values := map[string]string{}
	for key, setting := range e.Settings {
		values[key] = setting.After
	}
	return values
}

func (o ownerFiles) read(ctx context.Context) (found.StartFiles, error) {
	if o.Config != "" {
		return found.ReadConfigFile(ctx, o.host, o.Config)
	}
	return found.ReadUnitFiles(ctx, o.host, o.Unit, o.Binary)
}

// readEdits returns no edits if there is no such file.
func (o ownerFiles) readEdits(ctx context.Context) (e edits, err error) {
	file, err := found.ReadStartFile(ctx, o.host, path.Join(o.dir, editsFile), found.ConfigFile)
	if errors.Is(err, fs.ErrNotExist) {
		return edits{IsDone: true}, nil
	}
	if err == nil {
		err = json.Unmarshal([]byte(file.Text), &e)
	}
	return e, err
}

func (o ownerFiles) saveEdits(ctx context.Context, e edits) error {
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return o.writePrivate(ctx, path.Join(o.dir, editsFile), string(data))
}

func (o ownerFiles) writePrivate(ctx context.Context, file, text string) error {
	return o.run(ctx, text, `umask 077; cat >"$1.new" && flush "$1.new" && move "$1.new" "$1"`, file)
}

func (o ownerFiles) run(ctx context.Context, input, script string, args ...string) error {
	command := hostfs.Script(script, args...)
	command.Stdin = strings.NewReader(input)
	_, err := o.host.Run(ctx, command)
	return hostfs.WithoutScript(err, command)
}

// fileTime says what an edit does to the modification time of a file.
type fileTime string

const (
	newTime fileTime = ""
	// sameTime is for an edit that means nothing to the running etcd. A file that is newer than the process counts as not in effect.
	sameTime fileTime = "same"
)

// write writes the files that have changed. Each keeps its owner, its mode and the links to it.
func (o ownerFiles) write(ctx context.Context, before, after found.StartFiles, stamp fileTime) error {
	const script = `was=$(stat -Lc %y -- "$1") && rewrite - "$1" && { [ -z "$2" ] || touch -d "$was" -- "$1"; }`
	for _, file := range after.ListChanged(before) {
		if err := o.run(ctx, file.Text, script, file.Path, string(stamp)); err != nil {
			return fmt.Errorf("writing %s: %w", file.Path, err)
		}
	}
	if o.Config != "" {
		return nil
	}
	// That is also needed if an interrupted call has written the files.
	return o.run(ctx, "", `[ "$(systemctl show -p NeedDaemonReload --value -- "$1")" = no ] && [ -z "$2" ] || systemctl daemon-reload`,
		o.Unit, findUnitFile(after.ListChanged(before)))
}

func findUnitFile(files []found.StartFile) string {
	if at := slices.IndexFunc(files, func(file found.StartFile) bool { return file.Kind == found.UnitFile }); at >= 0 {
		return files[at].Path
	}
	return ""
}

// set makes these values the only edits in the owner's files, and takes earlier ones back. adopted has the member's settings
// at its adoption. It may be repeated.
func (o ownerFiles) set(ctx context.Context, values, adopted map[string]string, stamp fileTime) error {
	old, err := o.readEdits(ctx)
	if err != nil || old.IsDone && maps.Equal(old.listValues(), values) {
		return err
	}
	present, err := o.read(ctx)
	if err != nil {
		return err
	}
	original, err := old.takeBack(present)
	if err != nil {
		return err
	}
	edited, err := original.With(values)
	if err != nil {
		return err
	}
	start, err := original.Evaluate()
	if err != nil {
		return err
	}

	now := edits{unitFiles: o.unitFiles, Settings: map[string]editedSetting{}, Files: map[string]editedFile{}}
	for key, value := range values {
		now.Settings[key] = editedSetting{Found: adopted[key], Before: start.All[key], After: value}
	}
	for _, file := range edited.ListChanged(original) {
		now.Files[file.Path] = editedFile{Before: []byte(original.Find(file.Path).Text), After: []byte(file.Text)}
	}
	if err := o.saveEdits(ctx, now.including(old)); err != nil {
		return err
	}
	if err := o.write(ctx, present, edited, stamp); err != nil {
		return err
	}
	now.IsDone = true
	return o.saveEdits(ctx, now)
}

// including adds the older edits that are about to be taken back, so that an interruption doesn't make them last.
func (e edits) including(old edits) edits {
	all := edits{unitFiles: e.unitFiles, Settings: map[string]editedSetting{}, Files: map[string]editedFile{}}
	for _, part := range []edits{old, e} {
		maps.Copy(all.Settings, part.Settings)
		maps.Copy(all.Files, part.Files)
	}
	return all
}

// takeBack returns the files without the edits. A file that nobody else has changed gets its exact text back. Otherwise the
// other changes stay, also those of the edited settings.
func (e edits) takeBack(files found.StartFiles) (found.StartFiles, error) {
	files = files.Clone()
	for name, edit := range e.Files {
		if file := files.Find(name); file != nil && file.Text == string(edit.After) {
			file.Text = string(edit.Before)
		}
	}
	start, err := files.Evaluate()
	if err != nil {
		return files, err
	}
	values := map[string]string{}
	for key, setting := range e.Settings {
		if settings.SameValue(key, start.All[key], setting.After) {
			values[key] = setting.Before
		}
	}
	return files.With(values)
}

// settle takes back the edits that have served their purpose: those for a first start, and those that a rollback has withdrawn.
// Each start does the latter too, but a rollback doesn't start a member that was down.
func (o ownerFiles) settle(ctx context.Context) error {
	old, err := o.readEdits(ctx)
	if err != nil || len(old.Settings) == 0 {
		return err
	}
	o.unitFiles = old.unitFiles
	wanted, err := o.readWanted(ctx)
	if err != nil {
		return err
	}

	values := map[string]string{}
	adopted := map[string]string{}
	for key, setting := range old.Settings {
		isWithdrawn := wanted == nil || settings.SameValue(key, wanted[key], setting.Found)
		if !isWithdrawn && !settings.IsForFirstStart(key) {
			values[key] = setting.After
			adopted[key] = setting.Found
		}
	}
	err = o.set(ctx, values, adopted, sameTime)
	if o.Config != "" && errors.Is(err, fs.ErrNotExist) { // It went with its member.
		return nil
	}
	return err
}

// wantedFile, in the lab's directory, has the settings that operations have last given the member.
const wantedFile = "etcd.yaml"

// readWanted returns nil if there is no wantedFile.
func (o ownerFiles) readWanted(ctx context.Context) (map[string]string, error) {
	file, err := found.ReadStartFile(ctx, o.host, path.Join(o.dir, wantedFile), found.ConfigFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	wanted, err := settings.ParseConfigFile([]byte(file.Text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file.Path, err)
	}
	return wanted.Flat(), nil
}
