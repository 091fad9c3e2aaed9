package validate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/goccy/go-yaml/ast"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// SettingNames returns the unknown etcd settings of a drill as drill.Problems, or nil.
func SettingNames(d *lab.Drill) error {
	f := openFile(d)
	f.checkNames()
	return f.Err()
}

// Flags refuses the unknown etcd settings of a lab that has no drill file.
func Flags(spec lab.Spec) error {
	if slices.ContainsFunc(listBinaries(spec), mayHaveOtherSettings) {
		return nil
	}
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(spec.Flags)) {
		errs = append(errs, checkName(key))
	}
	return errors.Join(errs...)
}

func (f *file) checkNames() {
	binaries := listBinaries(f.drill.Cluster)
	for s := range f.drill.Each {
		if s.Name == "upgrade" {
			binaries = append(binaries, drill.FindValue(s.Args, "to"))
		}
	}
	if slices.ContainsFunc(binaries, mayHaveOtherSettings) {
		return // The run asks the binary.
	}

	place := f.placeFlags()
	for _, key := range slices.Sorted(maps.Keys(f.drill.Cluster.Flags)) {
		if err := checkName(key); err != nil {
			f.Bad(place(key), "flags: %s", err)
		}
	}
	for s := range f.drill.Each {
		if change, ok := s.Args.(*action.Reconfigure); ok {
			for _, name := range slices.Sorted(maps.Keys(change.EtcdSettings())) {
				f.reportStep(s, checkName(settings.KeyFor(name)))
			}
		}
	}
}

func listBinaries(spec lab.Spec) []string {
	return append(slices.Collect(maps.Values(spec.EtcdOf)), spec.Etcd)
}

// mayHaveOtherSettings tells whether an etcd is the user's own build, or a release that we don't know.
func mayHaveOtherSettings(binary string) bool {
	version := release.Parse(binary)
	if version == "" {
		return binary != ""
	}
	return versions.Compare(version, release.Newest(versions.Minor(version))) > 0
}

func checkName(key string) error {
	if settings.IsKnown(key) {
		return nil
	}
	names := settings.ListKeys()
	for _, known := range settings.ListKeys() {
		names = append(names, settings.FlagOf(known))
	}
	return fmt.Errorf("unknown etcd setting %q%s", key, cmp.Or(drill.SuggestWord(key, names), ". `etcd --help` lists them"))
}

// placeFlags returns the place of each setting, however it is spelled there.
func (f *file) placeFlags() func(key string) ast.Node {
	flags := f.find("cluster", "flags")
	places := map[string]ast.Node{}
	for _, kv := range slices.Backward(drill.EntriesOf(flags)) {
		places[settings.KeyFor(drill.KeyOf(kv))] = kv.Key
	}
	return func(key string) ast.Node { return cmp.Or(places[key], flags) }
}

// checkValues leaves the steps alone, because a drill may show what a wrong value does to a member.
func (f *file) checkValues() {
	flags, place := f.drill.Cluster.Flags, f.placeFlags()
	for _, key := range slices.Sorted(maps.Keys(flags)) {
		if err := settings.CheckValue(key, flags[key]); err != nil {
			f.Bad(place(key), "flags: %s", err)
		}
	}
}

// OverridingFlags maps keys of `cluster:` to the etcd settings in `flags:` that win over them.
func OverridingFlags() map[string]string {
	return map[string]string{
		"heartbeat":        "heartbeat-interval",
		"election":         "election-timeout",
		"quota":            "quota-backend-bytes",
		"snapshot-count":   "snapshot-count",
		"catch-up-entries": "snapshot-catchup-entries",
	}
}

// checkOverrides finds the keys of `cluster:` that have no effect, because `flags:` has the same setting.
func (f *file) checkOverrides() {
	flags := OverridingFlags()
	for _, key := range slices.Sorted(maps.Keys(flags)) {
		if at := f.find("cluster", key); at != nil && f.drill.Cluster.Flags[flags[key]] != "" {
			f.Bad(at, "%s has no effect, because `flags` sets %s. Remove one of them", key, flags[key])
		}
	}
}
