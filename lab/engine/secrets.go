package engine

import (
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/secrets"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// collectSecrets reads all that a run is given. command is etcdrill's own command line.
func collectSecrets(d *lab.Drill, command []string) *secrets.Set {
	found := &secrets.Set{}
	// Only NAME=VALUE counts in the command line. etcdrill's own flags take files instead of secrets.
	for _, setting := range slices.Concat(os.Environ(), command) {
		name, value, _ := strings.Cut(setting, "=")
		addVariable(found, name, value)
	}
	for name, value := range d.Variables {
		addVariable(found, name, value)
	}
	found.AddText(d.Source)

	envFlags := secrets.ListEnvNames(command)
	for _, app := range d.Apps {
		found.AddArguments(app.Command)
		for name, value := range app.Env {
			addVariable(found, name, value)
		}
		for _, name := range envFlags {
			found.AddEnvFlag(name, app.Env[name])
		}
		for _, text := range app.Files {
			found.AddText(text)
		}
	}
	for _, probe := range d.Probes {
		found.AddArguments(probe.Texts())
	}
	for step := range d.Each {
		if user, isCommand := step.Args.(lab.UserCommand); isCommand {
			found.AddArguments(user.UserCommand())
		}
		addFile(found, drill.FindValue(step.Args, "secret-file"))
		addFile(found, drill.FindValue(step.Args, "password-file"))
	}
	return found
}

// addVariable also follows a variable such as DB_PASSWORD_FILE.
func addVariable(found *secrets.Set, name, value string) {
	found.AddVariable(name, value)
	if stem, namesFile := strings.CutSuffix(name, "_FILE"); namesFile && secrets.IsName(stem) {
		addFile(found, value)
	}
}

// addFile registers the secret in a file. It leaves a pipe alone, which can be read only once.
func addFile(found *secrets.Set, file string) {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return
	}
	if secret, err := lab.ReadPassword(file); err == nil { // Whoever needs the secret reports the error.
		found.Add(strings.TrimPrefix(strings.TrimSpace(secret), "Bearer "))
	}
}

// hideNamedSecrets returns a drill for the record. It lacks the values of --env, and the secrets that are too short to be
// replaced by value.
func hideNamedSecrets(d *lab.Drill, command []string) *lab.Drill {
	envFlags := secrets.ListEnvNames(command)
	hideValues := func(values map[string]string) map[string]string {
		values = maps.Clone(values)
		for name := range values {
			if secrets.IsName(name) || slices.Contains(envFlags, name) {
				values[name] = secrets.Mask
			}
		}
		return values
	}

	hidden := *d
	hidden.Source = secrets.HideSettings(d.Source, envFlags...)
	hidden.Variables = hideValues(d.Variables)
	hidden.Apps = maps.Clone(d.Apps)
	for name, app := range d.Apps {
		app.Env = hideValues(app.Env)
		app.Files = maps.Clone(app.Files)
		for file, text := range app.Files {
			app.Files[file] = secrets.HideSettings(text)
		}
		hidden.Apps[name] = app
	}
	return &hidden
}
