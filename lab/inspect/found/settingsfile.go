package found

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// SettingsFile is a file that a member is started with, read without its host.
type SettingsFile struct {
	// Values has the settings by their keys in a configuration file.
	Values map[string]string
	// Version is that of the image in a manifest, or empty.
	Version string
	// Limits are those of etcd's container in a manifest.
	Limits Limits
	// Runtime has the variables that tune Go's runtime, such as GOMEMLIMIT=200MiB. One whose value can't be shown has only its name.
	Runtime []string
}

// Limits has quantities as a manifest writes them, such as 200m and 256Mi. An empty one is no limit.
type Limits struct{ CPU, Memory string }

var (
	variableLine  = regexp.MustCompile(`(?m)^\s*(export\s+)?(ETCD_\w+|DAEMON_ARGS)\s*=`)
	manifestLine  = regexp.MustCompile(`(?m)^\s*kind\s*:|"kind"\s*:`)
	inlineComment = regexp.MustCompile(`(?m)[ \t]+#.*$`)
	runtimeName   = regexp.MustCompile(`^GO(MEMLIMIT|GC|MAXPROCS|DEBUG)$`)
	plainValue    = regexp.MustCompile(`^[\w.,=+-]{1,80}$`)
	imageVersion  = regexp.MustCompile(`etcd[^/:]*:v?(3\.[0-9]+\.[0-9]+)`)
)

// ErrNoSettings says that a file is none of those that ParseSettingsFile reads.
var ErrNoSettings = errors.New("it is no snapshot, etcd configuration, environment file or static Pod manifest")

// ParseSettingsFile reads an etcd configuration, an environment file or the manifest of a static Pod.
func ParseSettingsFile(data []byte) (f SettingsFile, err error) {
	switch text := lab.DecodeText(data); {
	case manifestLine.MatchString(text):
		f, err = parsePodSettings(text)
	case variableLine.MatchString(text):
		f, err = parseVariables(text).readAsSettingsFile()
	default:
		var config settings.Settings
		if config, err = settings.ParseConfigFile([]byte(text)); err != nil {
			return f, fmt.Errorf("%w: %w", ErrNoSettings, err)
		}
		f.Values = config.Flat()
	}
	if err != nil {
		return f, err
	}
	return f, f.check()
}

func (f SettingsFile) check() error {
	if config := f.Values["config-file"]; config != "" {
		return fmt.Errorf("etcd takes all its settings from %q. Name that file instead", config)
	}
	err := ErrNoSettings
	for _, key := range settings.ListKeys() {
		value, isSet := f.Values[key]
		if isSet && key != "name" { // Many files have a name.
			err = nil
		}
		if !isSet || !settings.IsPortable(key) {
			continue
		}
		if strings.Contains(value, unknownMark) || strings.Contains(value, "$") {
			return fmt.Errorf("%s gets its value from outside of the file. Write the value there", key)
		}
		if wrong := settings.CheckValue(key, value); wrong != nil {
			return wrong
		}
	}
	return err
}

func parsePodSettings(text string) (f SettingsFile, err error) {
	manifest, err := parseManifest("manifest", []byte(text))
	if err != nil {
		return f, err
	}
	etcd, command, ok := manifest.findEtcdContainer()
	if !ok {
		return f, errors.New("it is no Pod with a container that starts etcd")
	}
	f, err = command.readAsSettingsFile()
	f.Limits = Limits{CPU: etcd.readLimit("cpu"), Memory: etcd.readLimit("memory")}
	for _, c := range manifest.containers {
		if m := imageVersion.FindStringSubmatch(c.Image); m != nil && (f.Version == "" || c.Name == "etcd") {
			f.Version = m[1]
		}
	}
	return f, err
}

func (c container) readLimit(resource string) string {
	limit := c.Resources.Limits[resource]
	if limit == nil {
		return ""
	}
	if text := fmt.Sprint(limit); plainValue.MatchString(text) {
		return text
	}
	return "unreadable"
}

func parseVariables(text string) Command {
	command := Command{Argv: []string{"etcd"}}
	for _, variable := range parseEnvironmentFile(inlineComment.ReplaceAllString(text, "")) {
		variable = strings.TrimSpace(strings.TrimPrefix(variable, "export"))
		name, value, _ := strings.Cut(variable, "=")
		hasFlags := strings.HasPrefix(value, "--") && (strings.HasSuffix(name, "ARGS") || strings.Contains(name, "OPT"))
		if hasFlags {
			command.Argv = append(command.Argv, strings.Fields(value)...)
		} else {
			command.Env = append(command.Env, variable)
		}
	}
	return command
}

func (s Command) readAsSettingsFile() (f SettingsFile, err error) {
	for _, variable := range s.Env {
		switch name, value, _ := strings.Cut(variable, "="); {
		case !runtimeName.MatchString(name), value == "":
		case plainValue.MatchString(value) && !strings.Contains(value, unknownMark):
			f.Runtime = append(f.Runtime, variable)
		default:
			f.Runtime = append(f.Runtime, name)
		}
	}
	f.Values, err = s.listSettings()
	return f, err
}

// listSettings returns what the variables and flags set, including what etcd doesn't know.
func (s Command) listSettings() (map[string]string, error) {
	flags, err := settings.ParseFlags(s.Argv)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, variable := range s.Env {
		if name, value, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "ETCD_") {
			values[settings.KeyFor(name)] = value
		}
	}
	for name, value := range flags {
		values[settings.KeyFor(name)] = value
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	if values["auto-compaction-retention"] != "" && values["auto-compaction-mode"] == "" {
		values["auto-compaction-mode"] = "periodic" // This is the default of the flag, and a file has none.
	}
	return values, nil
}
