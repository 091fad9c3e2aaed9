package settings

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// FindSource returns nil for a member whose settings are only in lab.Etcd.Config, or in the manifest that is made from that.
func FindSource(ctx context.Context, m *lab.Node) (lab.SettingsSource, error) {
	if m.Etcd.Source == nil || m.Etcd.Runner == nil {
		return m.Etcd.Source, nil
	}
	isPod, err := m.Etcd.Runner.IsPod(ctx)
	if isPod {
		return nil, err
	}
	return m.Etcd.Source, err
}

// Preview says for a plan which files of a member's owner would get these settings. isEmpty says that the member will start
// without data. It returns a *lab.Failure if a change can't be made where the owner keeps that setting.
func Preview(ctx context.Context, m *lab.Node, s Settings, isEmpty bool) (lines []string, err error) {
	switch {
	case m.Etcd.Source != nil:
		if lines, err = m.Etcd.Source.Preview(ctx, s.Flat(), isEmpty); err != nil {
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		}
	case m.Etcd.Manifest != "":
		changes := ListChanges(Found(m).Flat(), s.Flat())
		for _, key := range slices.Sorted(maps.Keys(changes)) {
			if !IsForFirstStart(key) {
				lines = append(lines, DescribeEdit(key, changes[key], m.Etcd.Manifest))
			}
		}
		if isEmpty {
			lines = append(lines, "set initial-cluster in "+m.Etcd.Manifest+", as `kubeadm join` does")
		}
	}
	for i, line := range lines {
		lines[i] = m.Name + ": " + line
	}
	return lines, nil
}

// DescribeEdit is the line of a plan for a lasting change. An empty value removes the setting.
func DescribeEdit(key, value, file string) string {
	if value == "" {
		return fmt.Sprintf("remove %s from %s", FlagOf(key), file)
	}
	return fmt.Sprintf("set %s to %s in %s", FlagOf(key), FlagValue(key, value), file)
}

// VerifyRunning returns a *lab.Failure unless a process has these values. It names no value, because some are secrets.
func VerifyRunning(running, values map[string]string) error {
	var wrong []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if !SameValue(key, running[key], values[key]) {
			wrong = append(wrong, FlagOf(key))
		}
	}
	if len(wrong) > 0 {
		return lab.Failf("etcd has started with another value of %s than its files were given. Something overrides or rewrites them",
			lab.JoinAll(wrong))
	}
	return nil
}
