package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// A snapshot brings its own users and passwords. If those of the cluster are others, `user` and
// `password-file` say how etcdrill logs in from then on. The old login is kept until the end.

// checkLogin refuses a snapshot with users if the clients of this lab could not log in any more.
func (r *Restore) checkLogin(ctx context.Context, e *lab.Env, then datadir.Users) error {
	if r.ResetPassword {
		return r.checkReset(e, then)
	}
	if !then.Enabled {
		anyRuns := slices.ContainsFunc(r.Decided.Nodes, func(p state.Node) bool { return p.Ran })
		if anyRuns && r.source() != fromSurvivor && etcd.AuthEnabled(ctx, e.Cluster) {
			r.remark(e, "authentication was disabled when the snapshot was saved. After the restore, any client can read and write all keys")
		}
		return nil
	}
	l, err := r.newLogin(e)
	if err != nil {
		return err
	}
	if err := then.CheckClients(e.Cluster, l); err != nil {
		return lab.Failf("etcdrill could not log in after the restore, because the snapshot brings its own users and passwords: %s. Give the credentials with `user` and `password-file`, or set a new password with `reset-password`", err)
	}
	r.remark(e, "users, roles and passwords are replaced with those in the snapshot")
	return nil
}

func (r *Restore) checkReset(e *lab.Env, then datadir.Users) error {
	r.User = cmp.Or(r.User, "root")
	l, err := r.newLogin(e)
	if err != nil {
		return err
	}
	if err := then.CheckReset(*l); err != nil {
		return lab.Failf("can't reset the password in %s: %s", r.File, err)
	}
	r.remark(e, "user %s gets the new password. Authentication stays on, and all other users and roles are those of the snapshot", r.User)
	return nil
}

// newLogin is the login for the restored cluster. It is nil if clients only have certificates.
func (r *Restore) newLogin(e *lab.Env) (*etcd.Login, error) {
	if r.PasswordFile == "" {
		return etcd.ReadLogin(e.Cluster)
	}
	if err := makeAbsolute(&r.PasswordFile); err != nil {
		return nil, err
	}
	password, err := lab.ReadPassword(r.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("password of %s: %w", r.User, err)
	}
	e.Journal.AddSecret(password)
	return &etcd.Login{User: r.User, Password: password}, nil
}

// oldLogin is the file that keeps the login of the old cluster. It is empty if there was none.
func (r *Restore) oldLogin(e *lab.Env) string {
	return filepath.Join(e.Dir, "login-before-"+r.Decided.Token+".json")
}

// changeLogin makes all clients use the login for the restored cluster.
func (r *Restore) changeLogin(e *lab.Env) error {
	if r.PasswordFile == "" {
		return nil
	}
	l, err := r.newLogin(e)
	if err != nil {
		return err
	}
	if _, err := os.Stat(r.oldLogin(e)); errors.Is(err, fs.ErrNotExist) {
		old, err := os.ReadFile(etcd.LoginFile(e.Cluster))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := lab.ReplaceFile(r.oldLogin(e), 0o600, strings.NewReader(string(old)), true); err != nil {
			return err
		}
	}
	return etcd.SaveLogin(e.Dir, *l)
}

// changeLoginBack undoes changeLogin.
func (r *Restore) changeLoginBack(e *lab.Env) error {
	old, err := os.Stat(r.oldLogin(e))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case old.Size() == 0:
		return errors.Join(os.RemoveAll(etcd.LoginFile(e.Cluster)), os.Remove(r.oldLogin(e)))
	}
	return hostfs.Rename(r.oldLogin(e), etcd.LoginFile(e.Cluster))
}
