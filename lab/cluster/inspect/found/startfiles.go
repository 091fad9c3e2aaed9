package found

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// StartFiles are the files in which the owner of a member keeps its settings. They can be evaluated and edited without their host.
type StartFiles struct {
	// Files are in the order in which they are read, so later ones override earlier ones.
	Files []StartFile

	dir    string // the working directory of etcd
	binary string // a program that is known to be etcd, whatever its name
}

// StartFile is one of StartFiles.
type StartFile struct {
	Path string
	Kind FileKind
	Text string
	// IsFixed says that an edit would fail, would not last, or would also affect other units.
	IsFixed bool
}

// FileKind says how a StartFile is read.
type FileKind int

// The kinds of files.
const (
	UnitFile        FileKind = iota // a unit or a drop-in
	EnvironmentFile                 // one that the unit names
	StartScript
	SourcedFile // one that the start script reads
	ConfigFile
)

// Shell is the part of a lab.Host that runs commands. The agent has one for its own machine.
type Shell interface {
	Run(ctx context.Context, c lab.Cmd) (lab.Output, error)
}

// ReadOutput returns what a script of package hostfs prints.
func ReadOutput(ctx context.Context, h Shell, script string, args ...string) (string, error) {
	var printed strings.Builder
	command := hostfs.Read(script, args...)
	command.Stdout = &printed
	_, err := h.Run(ctx, command)
	return printed.String(), hostfs.WithoutScript(err, command)
}

// ReadStartFile returns an error that matches fs.ErrNotExist for a file that is missing.
func ReadStartFile(ctx context.Context, h Shell, file string, kind FileKind) (StartFile, error) {
	const script = `exists "$1" || exit 0
if [ -w "$1" ]; then echo writable; else echo fixed; fi
must cat -- "$1"`
	printed, err := ReadOutput(ctx, h, script, file)
	if err == nil && printed == "" {
		err = fs.ErrNotExist
	}
	if err != nil {
		return StartFile{}, fmt.Errorf("%s: %w", file, err)
	}
	access, text, _ := strings.Cut(printed, "\n")
	isGenerated := strings.HasPrefix(file, "/run/") || strings.HasPrefix(file, "/var/run/")
	isTemplate := strings.Contains(file, "@.service")
	return StartFile{Path: file, Kind: kind, Text: text, IsFixed: access != "writable" || isGenerated || isTemplate}, nil
}

// ReadUnitFiles reads all files with which a unit starts etcd. binary is etcd's program if it has an unusual name.
func ReadUnitFiles(ctx context.Context, h Shell, unit, binary string) (StartFiles, error) {
	const show = `must systemctl show -p FragmentPath,DropInPaths,EnvironmentFiles,WorkingDirectory -- "$1"`
	printed, err := ReadOutput(ctx, h, show, unit)
	if err != nil {
		return StartFiles{}, err
	}
	u := SystemdUnit{}
	for line := range strings.Lines(printed) {
		key, value, _ := strings.Cut(line, "=")
		u[key] += value
	}

	f := StartFiles{dir: cmp.Or(strings.TrimLeft(strings.TrimSpace(u["WorkingDirectory"]), "!"), "/"), binary: binary}
	if err := f.add(ctx, h, UnitFile, u.listFiles()...); err != nil {
		return f, err
	}
	if err := f.add(ctx, h, EnvironmentFile, u.listEnvironmentFiles()...); err != nil {
		return f, err
	}
	return f.complete(ctx, h)
}

// complete reads the files that the unit's command names.
func (f StartFiles) complete(ctx context.Context, h Shell) (_ StartFiles, err error) {
	f = f.Clone()
	f.Files = slices.DeleteFunc(f.Files, func(file StartFile) bool { return file.Kind != UnitFile && file.Kind != EnvironmentFile })
	if err := f.addScript(ctx, h); err != nil {
		return f, err
	}
	if start, _ := f.Evaluate(); start.Config != "" { // Only a lack of that file is expected here. Callers evaluate again.
		err = f.add(ctx, h, ConfigFile, start.Config)
	}
	return f, err
}

// ReadConfigFile is ReadUnitFiles for a member that is known to read only this file.
func ReadConfigFile(ctx context.Context, h Shell, file string) (StartFiles, error) {
	config, err := ReadStartFile(ctx, h, file, ConfigFile)
	return StartFiles{Files: []StartFile{config}, dir: "/"}, err
}

// add leaves out files that are missing, because a unit may name optional ones.
func (f *StartFiles) add(ctx context.Context, h Shell, kind FileKind, files ...string) error {
	for _, name := range files {
		file, err := ReadStartFile(ctx, h, name, kind)
		switch {
		case err == nil:
			f.Files = append(f.Files, file)
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	return nil
}

// sourceCommand is a line with which a script reads another file.
var sourceCommand = regexp.MustCompile(`(?m)(^|;|&&)[ \t]*(?:\.|source)[ \t]+["']?(/[^\s"';]+)["']?`)

// addScript adds the first shell script that the unit's command names, and the files that it sources.
func (f *StartFiles) addScript(ctx context.Context, h Shell) error {
	command, err := f.readCommand()
	if err != nil {
		return err
	}
	const findScript = `for file; do
	case $file in /*) [ -f "$file" ] && head -c 80 -- "$file" | head -n 1 | grep -q '^#!.*sh' && printf %s "$file" && break ;; esac
done; :`
	script, err := ReadOutput(ctx, h, findScript, command.Argv...)
	if err != nil || script == "" {
		return err
	}
	if err := f.add(ctx, h, StartScript, script); err != nil {
		return err
	}
	for _, match := range sourceCommand.FindAllStringSubmatch(f.join(StartScript), -1) {
		if err := f.add(ctx, h, SourcedFile, match[2]); err != nil {
			return err
		}
	}
	return nil
}

// join returns the texts of all files of a kind.
func (f StartFiles) join(kind FileKind) string {
	var text strings.Builder
	for _, file := range f.Files {
		if file.Kind == kind {
			text.WriteString(file.Text + "\n")
		}
	}
	return text.String()
}

// Find returns the file with a path, or nil.
func (f StartFiles) Find(file string) *StartFile {
	if at := slices.IndexFunc(f.Files, func(other StartFile) bool { return other.Path == file }); at >= 0 {
		return &f.Files[at]
	}
	return nil
}

// Clone returns a copy whose files can be changed.
func (f StartFiles) Clone() StartFiles {
	f.Files = slices.Clone(f.Files)
	return f
}

// readCommand returns what systemd would run.
func (f StartFiles) readCommand() (Command, error) {
	section := parseServiceSection(f.join(UnitFile))
	command := Command{Dir: f.dir, binary: f.binary}
	for _, line := range section["Environment"] {
		variables, err := splitWords("Environment", line)
		if err != nil {
			return command, err
		}
		command.Env = append(command.Env, variables...)
	}
	command.Env = append(command.Env, parseEnvironmentFile(f.join(EnvironmentFile))...)
	for name := range strings.FieldsSeq(strings.Join(section["UnsetEnvironment"], " ")) {
		command.Env = slices.DeleteFunc(command.Env, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
	}

	words, err := splitWords("ExecStart", strings.TrimLeft(section.last("ExecStart"), "-+!:"))
	for _, word := range command.replaceVariables(words) {
		command.Argv = append(command.Argv, strings.ReplaceAll(word, "$$", "$"))
	}
	return command, err
}

// findEtcd follows the unit's command to that of etcd.
func (f StartFiles) findEtcd() (Command, error) {
	if f.join(UnitFile) == "" && len(f.Files) == 1 {
		return Command{Argv: []string{"etcd", "--config-file", f.Files[0].Path}, Dir: f.dir}, nil
	}
	command, err := f.readCommand()
	if err != nil {
		return command, err
	}
	argv := command.Argv
	isScript := func(word string) bool { return f.Find(word) != nil && f.Find(word).Kind == StartScript }
	if at := slices.IndexFunc(argv, isScript); at >= 0 {
		command.arguments = argv[at+1:]
		argv = []string{"sh", "-c", sourceCommand.ReplaceAllStringFunc(f.join(StartScript), f.inlineSourced)}
	}
	command.Argv, err = command.FindEtcd(argv)
	return command, err
}

func (f StartFiles) inlineSourced(line string) string {
	match := sourceCommand.FindStringSubmatch(line)
	if file := f.Find(match[2]); file != nil {
		return match[1] + " {\n" + file.Text + "\n:; }"
	}
	return line
}

// Evaluate returns the settings with which the files start etcd. What only systemd or a shell can compute equals no real value.
func (f StartFiles) Evaluate() (settings.Start, error) {
	command, err := f.findEtcd()
	if err != nil {
		return settings.Start{}, err
	}
	return settings.ParseStart(command.Argv, command.Env, command.Dir, func(name string) ([]byte, error) {
		if file := f.Find(name); file != nil {
			return []byte(file.Text), nil
		}
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	})
}

// Program returns the path by which the files name etcd's binary. It is empty if they leave that to $PATH.
func (f StartFiles) Program() string {
	command, err := f.findEtcd()
	if err != nil || !path.IsAbs(command.Argv[0]) {
		return ""
	}
	return command.Argv[0]
}
