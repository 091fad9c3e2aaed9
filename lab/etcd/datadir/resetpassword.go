package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// CheckReset returns an error unless a user exists, has all rights, and can have that password.
func (u Users) CheckReset(l etcd.Login) error {
	const longest = 72 // of bcrypt
	if !u.Enabled {
		return errors.New("authentication is off in it, so it needs no password")
	}
	if len(l.Password) > longest {
		return fmt.Errorf("the new password has %d bytes, and etcd takes at most %d", len(l.Password), longest)
	}
	return u.checkRoot(l.User)
}

// resetPassword changes a password as etcd does, which also ends all tokens.
func resetPassword(tx *bbolt.Tx, l etcd.Login) (err error) {
	users, auth, user := tx.Bucket([]byte("authUsers")), tx.Bucket([]byte("auth")), &authpb.User{}
	if users == nil || auth == nil || proto.Unmarshal(users.Get([]byte(l.User)), user) != nil || !slices.Contains(user.Roles, root) {
		return fmt.Errorf("it has no user %s with the root role", l.User)
	}
	user.Options = &authpb.UserAddOptions{}
	if user.Password, err = bcrypt.GenerateFromPassword([]byte(l.Password), bcrypt.DefaultCost); err != nil {
		return err
	}
	var revision uint64
	if stored := auth.Get([]byte("authRevision")); len(stored) == 8 {
		revision = binary.BigEndian.Uint64(stored)
	}
	record, err := proto.Marshal(user)
	return errors.Join(err, users.Put([]byte(l.User), record), auth.Put([]byte("authRevision"), binary.BigEndian.AppendUint64(nil, revision+1)))
}
