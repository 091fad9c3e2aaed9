package restore

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// verifyBesideKeys compares the users, roles and leases of the new cluster with those of the snapshot. It comes after the
// point of no return, because clients may have changed them since. Leases end by themselves, so they are only counted.
func (r *Restore) verifyBesideKeys(ctx context.Context, e *lab.Env) error {
	d := r.Decided
	if len(d.Users)+len(d.Roles)+d.Leases == 0 {
		return nil
	}
	cli, err := etcd.Client(e.Cluster, r.targets(e)...)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()

	var now access
	err = lab.Until(ctx, "the new cluster to list them", func(ctx context.Context) (err error) {
		now, err = readAccess(ctx, cli, cli)
		return err
	})
	if err != nil {
		return fmt.Errorf("the restored cluster serves, but its users, roles and leases could not be verified: %w", err)
	}
	if missing := now.listMissing(d.Content); len(missing) > 0 {
		return lab.Failf("the restored cluster serves, but lacks what the snapshot has: %s", lab.JoinFirst(missing, 10))
	}
	e.Note("", "it has the snapshot's %s and %s, with %s. Leases: %d in the snapshot, %d now", lab.Counted(len(d.Users), "user"),
		lab.Counted(len(d.Roles), "role"), lab.Counted(len(d.Grants), "grant"), d.Leases, now.leases)
	if d.AuthEnabled && now.isAuthUnknown {
		e.Note("", "this etcd version can't tell whether authentication is enabled, as it is in the snapshot")
	}
	return nil
}

// access is who may do what in a running cluster.
type access struct {
	users         datadir.Users
	isAuthUnknown bool // etcd 3.4 has no request for users.Enabled
	leases        int
}

func readAccess(ctx context.Context, auth clientv3.Auth, lease clientv3.Lease) (now access, err error) {
	if now.users, err = datadir.AskUsers(ctx, auth); err != nil {
		return now, err
	}
	leases, err := lease.Leases(ctx)
	if err != nil {
		return now, err
	}
	now.leases = len(leases.Leases)

	switch state, err := auth.AuthStatus(ctx); {
	case status.Code(err) == codes.Unimplemented:
		now.isAuthUnknown = true
	case err != nil:
		return now, err
	default:
		now.users.Enabled = state.Enabled
	}
	return now, nil
}

// listMissing names what a snapshot has and the cluster lacks.
func (a access) listMissing(want Content) (missing []string) {
	if want.AuthEnabled && !a.users.Enabled && !a.isAuthUnknown {
		missing = append(missing, "enabled authentication")
	}
	for _, name := range want.Users {
		if a.users.ByName[name] == nil {
			missing = append(missing, fmt.Sprintf("user %q", name))
		}
	}
	for _, name := range want.Roles {
		if !slices.Contains(a.users.Roles, name) {
			missing = append(missing, fmt.Sprintf("role %q", name))
		}
	}
	grants := a.users.ListGrants()
	for _, grant := range want.Grants {
		if _, isThere := slices.BinarySearch(grants, grant); !isThere {
			missing = append(missing, grant)
		}
	}
	return missing
}
