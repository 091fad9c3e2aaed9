package datadir

import (
	"cmp"
	"context"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Outline is what a restore must know of a database before there is a snapshot of it.
type Outline struct {
	Size   int64
	Users  Users // without their roles' names
	Alarms []string
	// Storage is as in Database.
	Storage string `json:",omitempty"`
}

// ReadOutline reads a few pages of a member's database, unless f has them. The outline is empty if that is missing or damaged.
func (f DataFiles) ReadOutline(ctx context.Context, m *lab.Node) (Outline, error) {
	if f.outline.Size > 0 {
		return f.outline, nil
	}
	if there, err := etcd.Exists(ctx, m, DatabasePath(m.Etcd.DataDir)); !there {
		return Outline{}, err
	}
	var o Outline
	d, err := openStoredDatabase(ctx, m)
	if err == nil {
		o, err = d.readOutline()
	}
	if IsDamage(err) {
		return Outline{}, nil
	}
	return o, err
}

func (d *storedDatabase) readOutline() (Outline, error) {
	o := Outline{Size: d.size, Users: Users{ByName: map[string]*authpb.User{}}}
	var damaged error
	decode := func(record []byte, to proto.Message) {
		if proto.Unmarshal(record, to) != nil {
			damaged = errDamagedPage
		}
	}
	noSwitch := d.backwards("auth", func(key, value []byte) bool {
		o.Users.Enabled = string(key) == "authEnabled" && string(value) == "\x01"
		return !o.Users.Enabled
	})
	noUsers := d.backwards("authUsers", func(name, record []byte) bool {
		user := &authpb.User{}
		decode(record, user)
		o.Users.ByName[string(name)] = user
		return true
	})
	noAlarms := d.backwards(string(alarmBucket), func(record, _ []byte) bool {
		var alarm pb.AlarmMember
		decode(record, &alarm)
		o.Alarms = append(o.Alarms, alarm.GetAlarm().String())
		return true
	})
	noStorage := d.backwards("meta", func(key, value []byte) bool {
		if string(key) == "storageVersion" {
			o.Storage = versions.Minor(string(value))
		}
		return o.Storage == ""
	})
	return o, cmp.Or(noSwitch, noUsers, noAlarms, noStorage, damaged)
}
