package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// DataDifference lists the differences of two databases.
type DataDifference struct {
	Keys []Change `json:"keys"`
	// Access has lines about authentication, users, roles, and keys that have gained or lost a lease.
	Access []string `json:"access,omitempty"`
}

// KeyCounts says how many keys differ, in each way.
type KeyCounts struct{ Added, Changed, Gone int }

// CountKeys counts the changes of keys.
func (d DataDifference) CountKeys() KeyCounts {
	count := map[string]int{}
	for _, c := range d.Keys {
		count[c.What]++
	}
	return KeyCounts{Added: count["added"], Changed: count["changed"], Gone: count["gone"]}
}

// DiffData compares all that clients can store in etcd.
func DiffData(before, after *datadir.Database) DataDifference {
	return DataDifference{Keys: DiffKeys(before.Keys, after.Keys), Access: DiffAccess(before, after)}
}

// ReadLive reads the present database of a cluster. It takes a snapshot, because etcd's API doesn't show passwords.
func ReadLive(ctx context.Context, e *lab.Env) (_ *datadir.Database, err error) {
	up, err := etcd.FindAnswering(ctx, e)
	if err != nil {
		return nil, err
	}
	// A member answers a linearizable read only once it has applied all acknowledged writes.
	if _, err := linearizable(ctx, e, up[0].Name); err != nil {
		return nil, err
	}

	dir, err := TempDir(os.TempDir())
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, "live.db")
	if err := datadir.FetchSnapshot(ctx, e, up[0], file); err != nil {
		return nil, err
	}
	return datadir.ReadDatabase(file)
}

// DiffAccess is the part of DiffData that needs little memory.
func DiffAccess(before, after *datadir.Database) []string {
	isSameLease := func(_, _ int64) bool { return true } // Only having one counts.
	leases := diffByName("lease of", listSharedLeased(before, after), listSharedLeased(after, before), isSameLease)
	return append(diffUsers(before, after), leases...)
}

func diffUsers(before, after *datadir.Database) (lines []string) {
	was, is := before.Users, after.Users
	if was.Enabled != is.Enabled {
		lines = append(lines, fmt.Sprintf("~ authentication enabled: %t → %t", was.Enabled, is.Enabled))
	}

	// In etcd 3.4, each member has its own hash of a password. Hashes count there only if users or roles were changed at all.
	const saltsOnEachMember = "3.4.0"
	isOld := before.Version == saltsOnEachMember || after.Version == saltsOnEachMember
	isSameUser := func(a, b *authpb.User) bool {
		if isOld && was.Revision == is.Revision {
			return slices.Equal(a.Roles, b.Roles)
		}
		return proto.Equal(a, b)
	}
	isSameRole := func(a, b *authpb.Role) bool { return proto.Equal(a, b) }
	return slices.Concat(lines,
		diffByName("user", was.ByName, is.ByName, isSameUser),
		diffByName("role", was.RolesByName, is.RolesByName, isSameRole))
}

// listSharedLeased lists the leased keys of d that the other database has too, except etcdrill's own.
func listSharedLeased(d, other *datadir.Database) map[string]int64 {
	leased := maps.Clone(d.Leased)
	maps.DeleteFunc(leased, func(key string, _ int64) bool {
		_, isShared := other.Keys[key]
		return !isShared || strings.HasPrefix(key, lab.OwnPrefix)
	})
	return leased
}

func diffByName[T any](kind string, before, after map[string]T, isSame func(a, b T) bool) (lines []string) {
	for _, name := range union(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after))) {
		was, wasThere := before[name]
		is, isThere := after[name]
		switch {
		case !wasThere:
			lines = append(lines, fmt.Sprintf("+ %s %s", kind, lab.ShowKey(name)))
		case !isThere:
			lines = append(lines, fmt.Sprintf("- %s %s", kind, lab.ShowKey(name)))
		case !isSame(was, is):
			lines = append(lines, fmt.Sprintf("~ %s %s", kind, lab.ShowKey(name)))
		}
	}
	return lines
}
