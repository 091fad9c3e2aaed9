package engine

import (
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/secrets"
)

// collectSecrets reads all that a run is given. command is etcdrill's own command line.
func collectSecrets(d *lab.Drill, command []string) *secrets.Set {
	found := &secrets.Set{}
	// Only NAME=VALUE counts in the command line. etcdrill's own flags take files instead of secrets.
	for _, setting := range slices.Concat(os.Environ(), command) {
		name, value, _ := strings.Cut(setting, "=")
		found.AddVariable(name, value)
	}
	for name, value := range d.Variables {
		found.AddVariable(name, value)
	}
	found.AddText(d.Source)

	envFlags := secrets.ListEnvNames(command)
	for _, app := range d.Apps {
		found.AddArguments(app.Command)
		for name, value := range app.Env {
			found.AddVariable(name, value)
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
	}
	return found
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
