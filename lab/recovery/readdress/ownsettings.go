package readdress

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// listOldURLs lists the settings with a member's own URLs that name an old address.
func listOldURLs(all map[string]string, changes []address.Change) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool {
		return !strings.HasSuffix(key, "-urls") || !address.IsNamed(all[key], changes)
	})
}

// checkFindable refuses a member that has an old address from none of the files that the operation would edit.
// It passes one whose files the owner has already changed.
func checkFindable(ctx context.Context, m *lab.Node, files []string, changes []address.Change) error {
	old := listOldURLs(m.Etcd.Started, changes)
	hasFile := slices.ContainsFunc(files, func(file string) bool { return file != hostsFile })
	if m.Etcd.Source == nil || len(old) == 0 || hasFile {
		return nil
	}
	moved := settings.Found(m)
	for _, key := range old {
		moved.Set(key, address.Replace(m.Etcd.Started[key], changes))
	}
	if edits, err := settings.Preview(ctx, m, moved, false); err == nil && len(edits) == 0 {
		return nil
	}
	return lab.Failf("%s has an old address in %s, but etcdrill can't find the file that sets it. "+
		"Get the cluster serving with `serve-only`, change that file yourself, restart that etcd, and try again", m.Name, lab.JoinAll(old))
}

// verifyMoved reads back from a member's process that it no longer uses an old address.
func verifyMoved(ctx context.Context, m *lab.Node, changes []address.Change) error {
	source, err := settings.FindSource(ctx, m)
	if err != nil || source == nil {
		return err
	}
	running, err := source.ReadRunning(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	if old := listOldURLs(running, changes); len(old) > 0 {
		return lab.Failf("%s has restarted, but still has an old address in %s. Another file sets it", m.Name, lab.JoinAll(old))
	}
	return nil
}
