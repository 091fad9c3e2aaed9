package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// RestorePrefix writes the keys below one prefix back from a snapshot, for
// example one namespace that was deleted by accident. Other keys are not
// changed, and the cluster serves meanwhile. The keys get new revisions.
type RestorePrefix struct {
	Snapshot string `default:"latest" doc:"name or label of a snapshot, latest, or the path of a file (with a slash)"`
	Prefix   string `need:"yes" doc:"prefix of the keys"`
	Store    string `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: that of the lab)"`
	Foreign  bool   `doc:"allow a snapshot of another cluster"`
	Identity string `doc:"file with age secret keys, for an encrypted snapshot"`

	LoseSecrets bool `yaml:"lose-secrets" doc:"restore even if the API servers don't have the key for the Secrets under the prefix"`
}

// Before is the label of the snapshot that is saved before a prefix is restored. To
// undo the restore, restore the prefix from that snapshot.
const Before = "before-restore-prefix"

func (r *RestorePrefix) Valid() error {
	if r.Prefix == "" {
		return errors.New("prefix: expected how the keys begin. To restore all keys, use `restore`")
	}
	return ValidStore(r.Store)
}

// Do restores the keys, or with dry only lists the changes. It first verifies the
// snapshot and saves a new one in the lab's own store. It returns a *lab.Failure if
// another client changes one of the keys meanwhile. It can be repeated after any
// error.
//
// Keys that had a lease in the snapshot are not changed, because the lease has expired.
func (r *RestorePrefix) Do(ctx context.Context, e *lab.Env, dry bool) ([]Change, error) {
	then, err := r.read(ctx, e)
	if err != nil {
		return nil, err
	}
	leased := 0
	want := etcd.Keys{}
	for key, rec := range then {
		if rec.Lease != 0 {
			leased++
			continue
		}
		want[key] = etcd.Value{Sum: etcd.Sum(rec.Value)}
	}
	now, changes, err := r.differ(ctx, e, then, want)
	if err != nil || dry || len(changes) == 0 {
		return changes, err
	}
	if leased > 0 {
		e.Note("", "%s had a lease in the snapshot, and can't be restored", lab.Counted(leased, "key"))
	}
	if _, _, err := (&SaveSnapshot{Label: Before, NoBoot: true, before: "restore-prefix"}).Do(ctx, e); err != nil {
		return nil, fmt.Errorf("nothing was changed, because a snapshot of the present keys could not be saved: %w", err)
	}
	if err := r.write(ctx, e, then, now, changes); err != nil {
		return nil, err
	}
	_, left, err := r.differ(ctx, e, then, want)
	if err != nil {
		return nil, err
	}
	if len(left) > 0 { // each write was acknowledged
		e.Note("", "other clients, such as controllers of Kubernetes, have changed %s since, the first is %s", lab.Counted(len(left), "restored key"), left[0])
	}
	e.Note("", "restored the keys that begin with %s from snapshot %s (%s)", r.Prefix, r.Snapshot, lab.Counted(len(changes), "change"))
	return changes, nil
}

// read verifies the snapshot and reads what it has below the prefix.
func (r *RestorePrefix) read(ctx context.Context, e *lab.Env) (then map[string]etcd.Record, err error) {
	v := Verify{Snapshot: r.Snapshot, Store: r.Store, Foreign: r.Foreign, Identity: r.Identity}
	err = v.with(ctx, e, func(file string, b *Backup, _ *etcd.Database) (err error) {
		if err := v.checkForLab(ctx, e, e.Look(ctx), b); err != nil {
			return err
		}
		secrets := kube.Decryption{File: file, Prefix: r.Prefix, Remedy: kube.GiveKeyBack, LoseSecrets: r.LoseSecrets}
		if err := secrets.Check(ctx, e); err != nil {
			return err
		}
		then, err = etcd.ReadRecords(file, r.Prefix)
		return err
	})
	if err == nil && len(then) == 0 {
		err = lab.Failf("snapshot %s has no key that begins with %s, so a restore would delete them all", r.Snapshot, r.Prefix)
	}
	return then, err
}

// differ compares the keys under the prefix with the snapshot, without those that had a
// lease.
func (r *RestorePrefix) differ(ctx context.Context, e *lab.Env, then map[string]etcd.Record, want etcd.Keys) (etcd.Keys, []Change, error) {
	up, err := etcd.FindAnswering(ctx, e)
	if err != nil {
		return nil, nil, err
	}
	now, _, err := etcd.ReadKeysBelow(ctx, e.Cluster, up[0], r.Prefix, 0)
	if err != nil {
		return nil, nil, err
	}
	for key := range now {
		if then[key].Lease != 0 {
			delete(now, key)
		}
	}
	return now, DiffKeys(now, want), nil
}

// Limits of etcd's defaults: operations per transaction, and bytes per request
// with room for the keys.
const (
	txnOps   = 100
	txnBytes = 1 << 20
)

// write makes the changes in transactions, which fail if a key was changed meanwhile.
func (r *RestorePrefix) write(ctx context.Context, e *lab.Env, then map[string]etcd.Record, now etcd.Keys, changes []Change) error {
	cli, err := etcd.Client(e.Cluster)
	if err != nil {
		return err
	}
	defer cli.Close()
	for len(changes) > 0 {
		var seen []clientv3.Cmp
		var ops []clientv3.Op
		bytes := 0
		for _, c := range changes[:min(txnOps, len(changes))] {
			if bytes += len(c.Key) + len(then[c.Key].Value); bytes > txnBytes && len(ops) > 0 {
				break
			}
			seen = append(seen, clientv3.Compare(clientv3.ModRevision(c.Key), "=", now[c.Key].Revision))
			if c.What == "gone" {
				ops = append(ops, clientv3.OpDelete(c.Key))
			} else {
				ops = append(ops, clientv3.OpPut(c.Key, string(then[c.Key].Value)))
			}
		}
		limit, cancel := context.WithTimeout(ctx, 30*time.Second)
		answer, err := cli.Txn(limit).If(seen...).Then(ops...).Commit()
		cancel()
		if err != nil {
			return fmt.Errorf("keys from %s on: %w. Repeat the command", changes[0].Key, err)
		}
		if !answer.Succeeded {
			return lab.Failf("another client changed keys between %s and %s. Stop the clients that write them, then repeat the command", changes[0].Key, changes[len(ops)-1].Key)
		}
		changes = changes[len(ops):]
	}
	return nil
}
