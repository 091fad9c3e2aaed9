package vary

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// resolveName finds what a name stands for: first a variable, then the driver, a key of the drill file, and an etcd flag.
func resolveName(name string, variables []string) ([]string, error) {
	variable := strings.TrimPrefix(name, "var.")
	if slices.Contains(variables, variable) {
		return []string{"var", variable}, nil
	}
	spelled := strings.TrimLeft(strings.ReplaceAll(strings.ToLower(name), "_", "-"), "-")
	if spelled == "driver" {
		return []string{"driver"}, nil
	}

	// With this prefix, a flag may be one that only the user's own build of etcd has.
	if flag, ok := strings.CutPrefix(strings.TrimPrefix(spelled, "cluster."), "flags."); ok && flag != "" {
		return []string{"cluster", "flags", settings.KeyFor(flag)}, nil
	}
	keys := listKeys()
	for _, k := range keys {
		if path := k.match(strings.Split(spelled, ".")); path != nil {
			return path, nil
		}
	}
	if flag := settings.KeyFor(name); settings.IsKnown(flag) {
		return []string{"cluster", "flags", flag}, nil
	}
	if i := slices.IndexFunc(variables, func(v string) bool { return strings.EqualFold(v, variable) }); i >= 0 {
		return []string{"var", variables[i]}, nil
	}

	known := append([]string{"driver"}, variables...)
	for _, k := range keys {
		known = append(known, k.path[len(k.path)-1])
	}
	return nil, fmt.Errorf("%q would change nothing%s: expected a variable, a key of `cluster` or `load`, an etcd flag, or driver",
		name, drill.SuggestWord(name, append(known, settings.ListKeys()...)))
}

// key is a key of `cluster` or `load`.
type key struct {
	path []string
	// isMap says that users name the keys below it, as in etcd-of.m1.
	isMap bool
}

// listKeys takes the keys from the schema of drill files, those nearest to the top first.
func listKeys() []key {
	var keys []key
	var visit func(path []string, schema any)
	visit = func(path []string, schema any) {
		fields, _ := schema.(map[string]any)
		children, _ := fields["properties"].(map[string]any)
		_, isMap := fields["additionalProperties"].(map[string]any)
		if len(children) == 0 || isMap {
			keys = append(keys, key{path: path, isMap: isMap})
		}
		for _, name := range slices.Sorted(maps.Keys(children)) {
			if name != "adopt" { // Which cluster may be broken is nothing to experiment with.
				visit(slices.Concat(path, []string{name}), children[name])
			}
		}
	}

	sections, _ := drill.Schema(lab.Catalog{})["properties"].(map[string]any)
	visit([]string{"cluster"}, sections["cluster"])
	visit([]string{"load"}, sections["load"])
	slices.SortStableFunc(keys, func(a, b key) int { return len(a.path) - len(b.path) })
	return keys
}

// match returns the full path if the words name this key, with or without the keys above it.
func (k key) match(words []string) []string {
	for start := range k.path {
		tail := k.path[start:]
		if len(words) < len(tail) || !slices.Equal(words[:len(tail)], tail) {
			continue
		}
		if below := words[len(tail):]; len(below) == 0 || k.isMap {
			return slices.Concat(k.path, below)
		}
	}
	return nil
}
