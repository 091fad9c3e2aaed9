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
	byMember, err := readAllChanges(ctx, e, c.look)
	if err != nil {
		return err
	}
	for _, changes := range byMember {
		for _, key := range slices.Sorted(maps.Keys(changes)) {
			changeSetting(&c.Spec, key, changes[key])
		}
	}

	for _, m := range e.Nodes {
		if m.IsFound() && len(m.Etcd.Started) > 0 {
			byMember = append(byMember, m.Etcd.Started)
		}
	}
	if keys := listUneven(byMember); len(keys) > 0 {
		c.note("the members differ in %s. All members of the copy get the same value", lab.JoinAll(keys))
	}
	return nil
}

// readAllChanges is readChanges for each member of a lab that answers.
func readAllChanges(ctx context.Context, e *lab.Env, look []lab.Status) (byMember []map[string]string, err error) {
	for _, m := range e.Nodes {
		if s, _ := lab.FindStatus(look, m.Name); !s.Up || m.IsFound() {
			continue
		}
		changes, err := readChanges(ctx, e.Spec, m)
		if err != nil {
			return nil, fmt.Errorf("settings of %s: %w", m.Name, err)
		}
		byMember = append(byMember, changes)
	}
	return byMember, nil
}

// listUneven returns the portable settings in which members differ.
func listUneven(byMember []map[string]string) []string {
	uneven := map[string]bool{}
	for _, one := range byMember {
		for key, value := range one {
			differs := func(other map[string]string) bool {
				its, has := other[key]
				return !has || !settings.SameValue(key, value, its)
			}
			if settings.IsPortable(key) && slices.ContainsFunc(byMember, differs) {
				uneven[key] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(uneven))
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
