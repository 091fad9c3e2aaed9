package rehearsal

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// takeChangedSettings gives the copy the settings that were changed after a lab had been made. All members of the copy get them.
func (c *Copy) takeChangedSettings(ctx context.Context, e *lab.Env) error {
	for _, s := range c.look {
		m, err := e.Node(s.Name)
		if err != nil {
			return err
		}
		if !s.Up || m.IsFound() {
			continue
		}
		changes, err := readChanges(ctx, e.Spec, m)
		if err != nil {
			return fmt.Errorf("settings of %s: %w", m.Name, err)
		}
		for _, key := range slices.Sorted(maps.Keys(changes)) {
			changeSetting(&c.Spec, key, changes[key])
		}
	}
	return nil
}

// readChanges returns the portable settings of a member that are not those of its lab. A deleted one is empty.
func readChanges(ctx context.Context, spec lab.Spec, m *lab.Node) (map[string]string, error) {
	first, _, err := settings.New(spec, m, settings.Join{}).ForHost(ctx, m)
	if err != nil {
		return nil, err
	}
	present, err := settings.Read(ctx, m)
	if err != nil {
		return nil, err
	}

	was, is := first.Flat(), present.Flat()
	changes := map[string]string{}
	for _, keys := range []map[string]string{was, is} {
		for key := range keys {
			if settings.IsPortable(key) && !settings.SameValue(key, was[key], is[key]) {
				changes[key] = is[key]
			}
		}
	}
	return changes, nil
}

func changeSetting(spec *lab.Spec, key, value string) {
	delete(spec.Flags, key)
	switch {
	case value != "":
		setSetting(spec, key, value)
	case key == "heartbeat-interval":
		setSetting(spec, key, "100") // A lab always sets these two, so it needs etcd's defaults.
	case key == "election-timeout":
		setSetting(spec, key, "1000")
	case slices.ContainsFunc(listSpecSettings(spec), func(s specSetting) bool { return s.flag == key }):
		setSetting(spec, key, "0")
	}
}
