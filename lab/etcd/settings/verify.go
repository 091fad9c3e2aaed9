package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// VerifyLab is Verify for the settings that a new lab was given. It asks each etcd binary once.
func VerifyLab(ctx context.Context, c *lab.Cluster) (warnings []string, err error) {
	if !c.Spec.Target().CanDestroy || c.Spec.FlagsAreCopied {
		return nil, nil
	}
	given := map[string]string{}
	if c.Spec.CatchUp > 0 {
		given["snapshot-catchup-entries"] = fmt.Sprint(c.Spec.CatchUp)
	}
	maps.Copy(given, c.Spec.Flags)
	return Verify(ctx, c.Spec, c.Nodes, given)
}

// Verify returns a warning for each respelled setting that the etcd of a node ignores, which it does in silence (FE48).
// A setting that neither a release nor one of these binaries has is an error.
func Verify(ctx context.Context, spec lab.Spec, nodes []*lab.Node, given map[string]string) (warnings []string, err error) {
	var s Settings
	for _, key := range sorted(given) {
		switch {
		case given[key] == "" && IsKnown(key):
		case slices.Contains(listFlagsWithoutKey(), key):
			warnings = append(warnings, key+" has no effect: members are started with a configuration file, where etcd ignores it")
		case isUnlisted(key):
			warnings = append(warnings, fmt.Sprintf("%q may have no effect: it is not a documented etcd setting", key))
		case key != skipPeerNames || given[skipPeerNamesKey] == "":
			s.SetText(key, given[key])
		}
	}

	byBinary := map[string][]*lab.Node{}
	for _, m := range nodes {
		binary := cmp.Or(spec.EtcdOf[m.Name], spec.Etcd)
		byBinary[binary] = append(byBinary[binary], m)
	}
	ignoredBy := map[string][]string{}
	for binary, group := range byBinary {
		ignored, err := s.listIgnored(ctx, group[0], binary == "")
		if err != nil {
			return nil, err
		}
		for _, key := range ignored {
			for _, m := range group {
				ignoredBy[key] = append(ignoredBy[key], m.Name)
			}
		}
	}

	for _, key := range slices.Sorted(maps.Keys(ignoredBy)) {
		slices.Sort(ignoredBy[key])
		names := strings.Join(ignoredBy[key], ", ")
		isTypo := !IsKnown(key) && isInAllReleases(key) && len(ignoredBy[key]) == len(nodes)
		if isTypo {
			return nil, fmt.Errorf("unknown etcd setting %q: neither the etcd on %s nor any release has it. `etcd --help` lists them", key, names)
		}
		warnings = append(warnings, fmt.Sprintf("%s has no effect on %s: that etcd version doesn't have it, or it is also set under another name",
			DescribeKey(key), names))
	}
	return warnings, nil
}

// listIgnored lists the keys that mean nothing to a node's etcd. Our tables are exact for the embedded one. Any other is asked,
// because patch releases and forks add settings.
func (s Settings) listIgnored(ctx context.Context, m *lab.Node, isEmbedded bool) ([]string, error) {
	written, changes, err := s.ForHost(ctx, m)
	if err != nil {
		return nil, err
	}
	var ignored []string
	for _, change := range changes {
		if change.Now == "" {
			ignored = append(ignored, change.Key)
			written.remove(change.Key)
		}
	}

	for key := range written.Flat() {
		isCurrent := IsKnown(key) && !slices.Contains(strings.Fields(keysOf34), key)
		if isCurrent && (isEmbedded || strings.Contains(key, "/")) {
			continue
		}
		has, err := hasFlag(ctx, m, FlagOf(key))
		if err != nil {
			return nil, err
		}
		if !has || KeyFor(FlagOf(key)) != key {
			ignored = append(ignored, key)
		}
	}
	return ignored, nil
}

// hasFlag asks etcd's flag parser, because its help text is incomplete. With --version, no server starts.
func hasFlag(ctx context.Context, m *lab.Node, flag string) (bool, error) {
	if strings.Contains(flag, "=") || flag == "version" || flag == "help" {
		return false, nil
	}
	_, err := m.Host.Run(ctx, lab.Cmd{Argv: []string{path.Join(m.Etcd.Bin, "etcd"), "--version", "--" + flag}})
	if err == nil {
		return true, nil
	}
	const wrongUsage = 2
	if exit, ok := errors.AsType[*lab.ExitError](err); ok && exit.Code == wrongUsage {
		return strings.Contains(exit.Text(), "flag needs an argument"), nil
	}
	return false, fmt.Errorf("could not ask the etcd on %s whether it has the setting %q: %w", m.Name, flag, err)
}
