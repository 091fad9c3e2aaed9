package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Live stands for the present lab.
const Live = "live"

// Diff compares two backups, or one with the present lab.
type Diff struct {
	Kind     Kind   // OfData compares the databases alone
	Store    string // see OpenStore
	Identity string // file with age secret keys on this machine, for snapshots that are encrypted
}

// Difference lists the differences of two backups. Lines begin with + for added, ~ for
// changed and - for removed.
type Difference struct {
	Members       []string `json:"members"`
	Configuration []string `json:"configuration"`
	DataDifference
	// NoKeys says why keys were not compared, when they were not.
	NoKeys string `json:"noKeys,omitempty"`
	// NoChecksum names the files whose values could not be verified, see Snapshot.NoChecksum.
	NoChecksum []string `json:"noChecksum,omitempty"`
}

func (d Difference) Lines() []string {
	out := slices.Concat(d.Members, d.Configuration, d.Access)
	for _, c := range d.Keys {
		out = append(out, c.String())
	}
	return out
}

// Do verifies and compares two backups. The names are as in [Store.Find], or live.
// Snapshots may also be files, as in [Verify].
func (d Diff) Do(ctx context.Context, e *lab.Env, before, after string) (out Difference, err error) {
	a, dataA, err := d.read(ctx, e, before)
	if err != nil {
		return out, err
	}
	b, dataB, err := d.read(ctx, e, after)
	if err != nil {
		return out, err
	}
	if a.unverified() {
		out.NoChecksum = append(out.NoChecksum, before)
	}
	if b.unverified() {
		out.NoChecksum = append(out.NoChecksum, after)
	}
	if d.Kind == OfHosts {
		out.Members = diffMembers(a, b)
		if out.Configuration, err = diffConfiguration(a, b, false); err != nil {
			return out, err
		}
	}
	switch {
	case dataA == nil:
		out.NoKeys = before + " has no data that can be read"
	case dataB == nil:
		out.NoKeys = after + " has no data that can be read"
	default:
		out.DataDifference = DiffData(dataA, dataB)
	}
	return out, nil
}

// unverified tells whether the values of its data could not be verified.
func (b *Backup) unverified() bool { return b != nil && b.Data != nil && b.Data.NoChecksum }

// ToRestore compares the present lab with a backup, without the ids, the token and the
// initial settings, which a restore always changes. It returns an error if one of them
// has no readable data.
func (d Diff) ToRestore(ctx context.Context, e *lab.Env, ref string) (out Difference, err error) {
	now, has, err := d.read(ctx, e, Live)
	if err != nil {
		return out, err
	}
	then, had, err := d.read(ctx, e, ref)
	if err != nil {
		return out, err
	}
	if has == nil || had == nil {
		return out, fmt.Errorf("backup %s and the cluster cannot be compared: one of them has no data that can be read", ref)
	}
	out.DataDifference = DiffData(has, had)
	out.Members = diffRoles(now, then)
	out.Configuration, err = diffConfiguration(now, then, true)
	return out, err
}

// read verifies and reads a backup, or the present cluster. data is nil if it has none.
func (d Diff) read(ctx context.Context, e *lab.Env, ref string) (b *Backup, data *datadir.Database, err error) {
	if ref == Live {
		if d.Kind == OfHosts {
			if b, err = Inspect(ctx, e); err != nil || !b.Served {
				return b, nil, err
			}
		}
		data, err = ReadLive(ctx, e)
		return b, data, err
	}
	if d.Kind == OfData {
		v := Verify{Snapshot: ref, Store: d.Store, Identity: d.Identity, Copy: true}
		err = v.with(ctx, e, func(_ string, found *Backup, db *datadir.Database) error {
			b, data = found, db
			return nil
		})
		return b, data, err
	}
	_, found, err := FindOfHosts(ctx, e, d.Store, ref)
	if err != nil {
		return nil, nil, err
	}
	err = found.with(ctx, d.Identity, func(_ string, db *datadir.Database) error {
		data = db
		return nil
	})
	return found.Backup, data, err
}

// ReadKeys verifies a snapshot and reads its keys, or reads those of the running
// cluster for the name live. It returns their revision too.
func ReadKeys(ctx context.Context, e *lab.Env, v Verify) (keys etcd.Keys, revision int64, err error) {
	if v.Snapshot == Live {
		up, err := etcd.FindAnswering(ctx, e)
		if err != nil {
			return nil, 0, err
		}
		ctx, stop := e.ShowProgress(ctx, up[0].Name, "read all keys")
		defer stop()
		return etcd.ReadKeys(ctx, e.Cluster, up[0], 0)
	}
	err = v.with(ctx, e, func(_ string, _ *Backup, d *datadir.Database) error {
		keys, revision = d.Keys, d.Revision
		return nil
	})
	return keys, revision, err
}

// Change is a key that is not the same in two stores.
type Change struct {
	What string `json:"what"` // added, changed or gone
	Key  string `json:"key"`
	// Object is what Kubernetes calls it, such as pods/default/nginx; empty for
	// other keys.
	Object string `json:"object,omitempty"`
	// Revisions of the key's last change before and after, 0 where it is not there.
	Before int64 `json:"before,omitempty"`
	After  int64 `json:"after,omitempty"`
}

// String is one line, such as "~ pods/default/nginx".
func (c Change) String() string {
	name := c.Key
	if c.Object != "" {
		name = c.Object
	}
	return fmt.Sprintf("%s %s", map[string]string{"added": "+", "changed": "~", "gone": "-"}[c.What], lab.ShowKey(name))
}

// MarshalJSON adds keyBase64 for a key that isn't UTF-8, which a JSON string can't hold.
func (c Change) MarshalJSON() ([]byte, error) {
	type fields Change
	out := struct {
		fields
		Exact []byte `json:"keyBase64,omitempty"`
	}{fields: fields(c)}
	if !utf8.ValidString(c.Key) {
		out.Exact = []byte(c.Key)
	}
	return json.Marshal(out)
}

// DiffKeys lists the keys with different values, in order. It ignores etcdrill's own
// keys.
func DiffKeys(before, after etcd.Keys) []Change {
	// Count first: a slice that grows to a million changes takes twice the memory for a moment.
	n := 0
	eachChange(before, after, func(Change) { n++ })
	if n == 0 {
		return nil
	}
	out := make([]Change, 0, n)
	eachChange(before, after, func(c Change) {
		c.Object = Object(c.Key)
		out = append(out, c)
	})
	out = slices.DeleteFunc(out, func(c Change) bool { return strings.HasPrefix(c.Key, lab.OwnPrefix) })
	slices.SortFunc(out, func(a, b Change) int { return strings.Compare(a.Key, b.Key) })
	return out
}

func eachChange(before, after etcd.Keys, do func(Change)) {
	shared := 0
	for key, v := range before {
		w, ok := after[key]
		if !ok {
			do(Change{What: "gone", Key: key, Before: v.Revision})
			continue
		}
		if shared++; v.Sum != w.Sum {
			do(Change{What: "changed", Key: key, Before: v.Revision, After: w.Revision})
		}
	}
	if shared == len(after) {
		return
	}
	for key, w := range after {
		if _, ok := before[key]; !ok {
			do(Change{What: "added", Key: key, After: w.Revision})
		}
	}
}

// Object is the name of the Kubernetes object that a key is of: kind, namespace
// where it has one, and name. Empty for keys that are not below /registry.
// API servers write /registry/KIND/…, /registry/GROUP/KIND/… for groups with a
// dot in them, and /registry/services/specs/… and /registry/services/endpoints/…
// for these two.
func Object(key string) string { return kube.ParseKey(key).String() }
