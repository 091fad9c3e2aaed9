package found

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/shell"
)

// SystemdUnit has the properties of a unit of systemd, as `systemctl show` prints them. Drop-ins and
// specifiers are in them, variables are not replaced.
type SystemdUnit map[string]string

const unitProperties = "Id,Names,LoadState,ActiveState,SubState,UnitFileState,NeedDaemonReload,MemoryMax,MemoryLimit,MainPID,User," +
	"FragmentPath,ExecStart,Environment,EnvironmentFiles,WorkingDirectory,RootDirectory,BindPaths,BindReadOnlyPaths," +
	"DropInPaths,LimitNOFILE,LimitFSIZE,TimeoutStartUSec,WantedBy,RequiredBy,BoundBy,UpheldBy,TriggeredBy," +
	"RuntimeDirectory,RuntimeDirectoryPreserve"

// Runs tells whether systemd has started the unit, or is about to.
func (u SystemdUnit) Runs() bool {
	return u["ActiveState"] == "active" || u["ActiveState"] == "activating" || u["ActiveState"] == "reloading"
}

// IsWanted tells whether the unit should run: it starts when the host boots, or it has
// failed.
func (u SystemdUnit) IsWanted() bool {
	return u.Runs() || u["ActiveState"] == "failed" || strings.HasPrefix(u["UnitFileState"], "enabled")
}

// PID is the main process of the unit; 0 if it has none.
func (u SystemdUnit) PID() int {
	pid, _ := strconv.Atoi(u["MainPID"])
	return pid
}

// isEnabled is what `systemctl is-enabled` says. A unit of a lab has nothing that starts it at a boot, and
// belongs to what was installed there.
func (u SystemdUnit) isEnabled() bool {
	return slices.Contains([]string{"enabled", "enabled-runtime", "static", "alias", "indirect", "generated"}, u["UnitFileState"])
}

// ReadStart finds out with which command, variables and directory systemd starts the etcd of the unit. binary is the
// program of its running etcd, or empty.
func (r *Reader) ReadStart(u SystemdUnit, binary string) (Command, error) {
	s, err := r.readCommand(u)
	if err != nil {
		return s, err
	}
	s.binary = binary
	s.Argv, err = s.follow(r)
	for _, file := range slices.Backward(s.envFiles) {
		data, err := r.ReadFile(file)
		if err != nil {
			return s, fmt.Errorf("%s: %w", file, err)
		}
		s.Env, s.Files = append(parseEnvironmentFile(string(data)), s.Env...), append(s.Files, file)
	}
	return s, err
}

// readCommand is ReadStart for any program.
func (r *Reader) readCommand(u SystemdUnit) (Command, error) {
	s := Command{Dir: cmp.Or(strings.TrimPrefix(u["WorkingDirectory"], "!"), "/"), Mounts: u.mounts()}
	var err error
	if s.Env, err = shell.Fields(u["Environment"], func(string) string { return "" }); err != nil {
		return s, fmt.Errorf("its variables: %w", err)
	}
	for line := range strings.Lines(u["EnvironmentFiles"]) {
		file, options, _ := strings.Cut(strings.TrimSpace(line), " (")
		if file == "" {
			continue
		}
		data, err := r.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) && strings.Contains(options, "ignore_errors=yes") {
			continue
		}
		if err != nil {
			return s, fmt.Errorf("%s: %w", file, err)
		}
		s.Env = append(s.Env, parseEnvironmentFile(string(data))...)
	}
	_, command, there := strings.Cut(u["ExecStart"], "argv[]=")
	if !there {
		return s, errors.New("it has no command")
	}
	command, _, _ = strings.Cut(command, " ;")
	s.Argv = s.replaceVariables(strings.Fields(command))
	return s, nil
}

// listFiles lists the unit's file and its drop-ins. Later ones override earlier ones.
func (u SystemdUnit) listFiles() []string {
	return strings.Fields(u["FragmentPath"] + " " + u["DropInPaths"])
}

// listEnvironmentFiles also lists optional ones that are missing.
func (u SystemdUnit) listEnvironmentFiles() (files []string) {
	for line := range strings.Lines(u["EnvironmentFiles"]) {
		if file, _, _ := strings.Cut(strings.TrimSpace(line), " ("); file != "" {
			files = append(files, file)
		}
	}
	return files
}

// listDropInDirs lists the directories that change when somebody removes a drop-in, also by `systemctl revert`.
func (u SystemdUnit) listDropInDirs() []string {
	return []string{"/etc/systemd/system/" + u["Id"] + ".d", "/etc/systemd/system.control/" + u["Id"] + ".d"}
}

// mounts are the directories that the unit sees at other paths than the host.
func (u SystemdUnit) mounts() []Mount {
	var out []Mount
	for word := range strings.FieldsSeq(u["BindPaths"] + " " + u["BindReadOnlyPaths"]) {
		if f := strings.Split(strings.TrimPrefix(word, "-"), ":"); len(f) > 1 && path.IsAbs(f[1]) {
			out = append(out, Mount{Host: f[0], Inside: f[1]})
		}
	}
	if root := u["RootDirectory"]; path.IsAbs(root) && root != "/" {
		out = append(out, Mount{Host: root, Inside: "/"})
	}
	return out
}

// parseEnvironmentFile reads variables as systemd does: with or without quotes, comments with # or ;,
// and lines that continue after a backslash.
func parseEnvironmentFile(text string) []string {
	var out []string
	text = strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\r\n", "\n")
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		line = strings.TrimSpace(line)
		name, value, ok := strings.Cut(line, "=")
		if !ok || line[0] == '#' || line[0] == ';' {
			continue
		}
		out = append(out, strings.TrimSpace(name)+"="+unquote(strings.TrimSpace(value)))
	}
	return out
}

// unquote removes quotes and backslashes from a value of an environment file.
func unquote(value string) string {
	var b strings.Builder
	quote := rune(0)
	escaped := false
	for _, c := range value {
		switch {
		case escaped:
			if quote == '"' && !strings.ContainsRune("\"\\`$", c) {
				b.WriteByte('\\')
			}
			b.WriteRune(c)
			escaped = false
		case c == '\\' && quote != '\'':
			escaped = true
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}
