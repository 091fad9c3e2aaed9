package datadir

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Users are the users in a database.
type Users struct {
	Enabled bool // authentication is on
	Roles   []string
	ByName  map[string]*authpb.User

	RolesByName map[string]*authpb.Role `json:"-"`
	Revision    uint64                  `json:"-"` // counts the changes of users and roles
}

// AskUsers returns the users and roles of a running member. It has no passwords, and doesn't tell whether authentication is on.
func AskUsers(ctx context.Context, auth clientv3.Auth) (Users, error) {
	users, usersErr := auth.UserList(ctx)
	roles, rolesErr := auth.RoleList(ctx)
	if err := cmp.Or(usersErr, rolesErr); err != nil {
		return Users{}, err
	}

	all := Users{Roles: roles.Roles, ByName: map[string]*authpb.User{}, RolesByName: map[string]*authpb.Role{}}
	var requests errgroup.Group
	requests.SetLimit(16) // Each one passes the Raft log.
	for _, name := range users.Users {
		user := &authpb.User{}
		all.ByName[name] = user
		requests.Go(func() error {
			answer, err := auth.UserGet(ctx, name)
			if err != nil {
				return fmt.Errorf("user %q: %w", name, err)
			}
			user.Roles = answer.Roles
			return nil
		})
	}
	for _, name := range roles.Roles {
		role := &authpb.Role{}
		all.RolesByName[name] = role
		requests.Go(func() error {
			answer, err := auth.RoleGet(ctx, name)
			if err != nil {
				return fmt.Errorf("role %q: %w", name, err)
			}
			role.KeyPermission = answer.Perm
			return nil
		})
	}
	return all, requests.Wait()
}

// Names lists the users.
func (u Users) Names() []string { return slices.Sorted(maps.Keys(u.ByName)) }

// ListGrants describes each role of a user and each permission of a role, sorted.
func (u Users) ListGrants() (grants []string) {
	for name, user := range u.ByName {
		for _, role := range user.GetRoles() {
			grants = append(grants, fmt.Sprintf("role %q of user %q", role, name))
		}
	}
	for name, role := range u.RolesByName {
		if name == root { // It may do everything, and etcd doesn't list what is stored for it.
			continue
		}
		for _, p := range role.GetKeyPermission() {
			keys := fmt.Sprintf("from %q to %q", p.GetKey(), p.GetRangeEnd())
			grants = append(grants, fmt.Sprintf("%s permission of role %q %s", p.GetPermType(), name, keys))
		}
	}
	slices.Sort(grants)
	return grants
}

// root is the role with all rights.
const root = "root"

// CheckClients returns an error unless the clients of a lab have all rights with a login, or
// without one if it is nil.
func (u Users) CheckClients(c *lab.Cluster, l *etcd.Login) error {
	if l != nil {
		return u.checkLogin(*l)
	}
	// A client whose certificate has the name of a user needs no password.
	cfg, err := etcd.ClientConfig(c)
	if err != nil {
		return err
	}
	if cfg == nil || len(cfg.Certificates) == 0 || cfg.Certificates[0].Leaf == nil {
		return errors.New("etcdrill has neither a password nor a client certificate for this cluster")
	}
	return u.checkRoot(cfg.Certificates[0].Leaf.Subject.CommonName)
}

func (u Users) checkLogin(l etcd.Login) error {
	user := u.ByName[l.User]
	switch {
	case user == nil:
		return fmt.Errorf("it has no user %s", l.User)
	case bcrypt.CompareHashAndPassword(user.GetPassword(), []byte(l.Password)) != nil:
		return fmt.Errorf("user %s has a different password in it", l.User)
	}
	return u.checkRoot(l.User)
}

// checkRoot returns an error unless a user has all rights.
func (u Users) checkRoot(name string) error {
	user := u.ByName[name]
	switch {
	case user == nil:
		return fmt.Errorf("it has no user %q", name)
	case !slices.Contains(user.GetRoles(), root):
		return fmt.Errorf("user %s does not have the root role in it", name)
	}
	return nil
}

func readUsers(tx *bbolt.Tx) (Users, error) {
	u := Users{ByName: map[string]*authpb.User{}, RolesByName: map[string]*authpb.Role{}}
	if b := tx.Bucket([]byte("auth")); b != nil {
		on := b.Get([]byte("authEnabled"))
		u.Enabled = len(on) == 1 && on[0] == 1
		if count := b.Get([]byte("authRevision")); len(count) == 8 {
			u.Revision = binary.BigEndian.Uint64(count)
		}
	}
	if b := tx.Bucket([]byte("authRoles")); b != nil {
		roles := b.Cursor()
		for name, record := roles.First(); name != nil; name, record = roles.Next() {
			role := &authpb.Role{}
			if err := proto.Unmarshal(record, role); err != nil {
				return u, fmt.Errorf("its role %s: %w", name, err)
			}
			u.RolesByName[string(name)] = role
			u.Roles = append(u.Roles, string(name))
		}
	}
	b := tx.Bucket([]byte("authUsers"))
	if b == nil {
		return u, nil
	}
	return u, b.ForEach(func(name, record []byte) error {
		user := &authpb.User{}
		if err := proto.Unmarshal(record, user); err != nil {
			return fmt.Errorf("its user %s: %w", name, err)
		}
		u.ByName[string(name)] = user
		return nil
	})
}

// readAlarms reads the kinds of the alarms in a database, each once.
func readAlarms(tx *bbolt.Tx) ([]string, error) {
	b := tx.Bucket(alarmBucket)
	if b == nil {
		return nil, nil
	}
	var out []string
	err := b.ForEach(func(record, _ []byte) error {
		var a pb.AlarmMember
		if err := proto.Unmarshal(record, &a); err != nil {
			return fmt.Errorf("its alarms: %w", err)
		}
		if kind := a.GetAlarm().String(); !slices.Contains(out, kind) {
			out = append(out, kind)
		}
		return nil
	})
	slices.Sort(out)
	return out, err
}
