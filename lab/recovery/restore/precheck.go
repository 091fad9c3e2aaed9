package restore

import (
	"context"
	"errors"
	"os"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Precheck refuses what Decide would refuse later, when the restore is the last part of a change and its snapshot is yet to be made
// from the data of a member. nodes are all nodes, with their targets marked.
func Precheck(ctx context.Context, e *lab.Env, reader *survey.Reader, member string, nodes []state.Node) error {
	source := reader.Records.Find(member)
	if err := reader.Read(ctx, survey.Outline, source); err != nil {
		return err
	}
	from := reader.Node(source)
	outline := source.Outline

	silent := *e
	silent.Journal = nil // Decide makes the other remarks

	r := &Restore{Source: fromSurvivor, From: from.Name}
	r.Decided.Nodes = nodes
	r.Decided.Size = outline.Size
	err := errors.Join(checkTargets(ctx, e, reader.Records, nodes), r.checkContainers(&silent), checkOwnLogin(e, outline.Users),
		r.CheckNeeds(ctx, e, reader, outline.Storage, from.Name))
	if err != nil {
		return err
	}
	return r.checkQuota(e, reader.Records, outline.Alarms, func() (int64, error) { return measureStored(ctx, e, from) })
}

// checkOwnLogin refuses data of the cluster itself, if etcdrill could not log in to it.
func checkOwnLogin(e *lab.Env, users datadir.Users) error {
	login, err := etcd.ReadLogin(e.Cluster)
	if err != nil || !users.Enabled {
		return err
	}
	if err := users.CheckClients(e.Cluster, login); err != nil {
		refusal := lab.Failf("authentication is enabled in the data, and etcdrill could not log in afterwards: %s. Give a user with the "+
			"root role with `user` and `password-file`", err)
		return plan.OtherLoginError{Refusal: refusal}
	}
	return nil
}

// measureStored finds out how large a member's database is without its history. It puts nothing on the host.
func measureStored(ctx context.Context, e *lab.Env, m *lab.Node) (size int64, err error) {
	dir, err := backup.TempDir(e.HistoryDir())
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	copied, err := os.CreateTemp(dir, "")
	if err != nil {
		return 0, err
	}
	_, err = datadir.CopyDatabase(ctx, m, datadir.DatabasePath(m.Etcd.DataDir), copied)
	if err := errors.Join(err, copied.Close()); err != nil {
		return 0, err
	}
	revision, err := datadir.FileRevision(copied.Name())
	if err != nil {
		return 0, err
	}
	return datadir.PrepareSnapshot(copied.Name(), copied.Name()+".prepared", revision+RevisionLeap)
}
