package salvage_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
)

// changeAt changes a key as Kubernetes does.
func changeAt(revision int64, change clientv3.Op) clientv3.Op {
	key := string(change.KeyBytes())
	isUnchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
	return clientv3.OpTxn([]clientv3.Cmp{isUnchanged}, []clientv3.Op{change}, []clientv3.Op{clientv3.OpGet(key)})
}

// putOldKeys gives a new cluster the keys old2 to old9, each at the revision in its name.
func putOldKeys() (ops []clientv3.Op) {
	for revision := 2; revision <= 9; revision++ {
		ops = append(ops, clientv3.OpPut(fmt.Sprint("old", revision), fmt.Sprint("value ", revision)))
	}
	return ops
}

// listHiddenWrites are followed by a request for the value of revision 10, as if nothing had happened since.
func listHiddenWrites() map[string][]clientv3.Op {
	beat := clientv3.OpPut("heartbeat", "alive")
	refused := changeAt(0, beat)
	return map[string][]clientv3.Op{
		"the same value":     {beat, beat},
		"another value":      {clientv3.OpPut("heartbeat", "dead"), beat},
		"a put":              {clientv3.OpPut("old5", "new"), refused},
		"a deletion":         {clientv3.OpDelete("old5"), refused},
		"a deleted prefix":   {clientv3.OpDelete("old", clientv3.WithPrefix()), refused},
		"a guarded creation": {changeAt(0, clientv3.OpPut("new", "new")), refused},
		"a guarded update":   {changeAt(5, clientv3.OpPut("old5", "new")), changeAt(11, clientv3.OpPut("old5", "value 5")), refused},
		"a guarded deletion": {changeAt(5, clientv3.OpDelete("old5")), refused},
		"a guarded repeat":   {changeAt(10, beat), changeAt(11, beat)},
	}
}

// A power cut has left an old last page. Its last value is also that of the last request before the database's index.
//
//test:needs labs old-etcds
func TestRepeatedValueHidesNoOldLastPage(t *testing.T) {
	t.Parallel()
	tryOnVersions(t, listHiddenWrites(), func(t *testing.T, bin string, hidden []clientv3.Op) {
		r := startOne(newCluster(t, bin))
		r.do(append(putOldKeys(), clientv3.OpPut("heartbeat", "alive")))
		r.tryOldLastPage(func() { r.do(hidden) })
	})
}

//test:needs labs
func TestOldLastPageEndsWithADeletion(t *testing.T) {
	t.Parallel()
	refused := []clientv3.Op{changeAt(1, clientv3.OpDelete("old5")), changeAt(0, clientv3.OpPut("old5", "new"))}
	for name, early := range map[string][]clientv3.Op{"the only one": nil, "after refused ones": refused} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startOne(newCluster(t, embedded(t)))
			r.do(slices.Concat(putOldKeys(), []clientv3.Op{clientv3.OpPut("heartbeat", "alive")}, early))
			r.do([]clientv3.Op{clientv3.OpDelete("old5")})
			r.tryOldLastPage(func() { r.do([]clientv3.Op{clientv3.OpPut("heartbeat", "alive")}) })
		})
	}
}

//test:needs labs
func TestNewUserHidesNoOldLastPage(t *testing.T) {
	t.Parallel()
	for _, login := range []bool{false, true} {
		t.Run(fmt.Sprint("login ", login), func(t *testing.T) {
			t.Parallel()
			r := startOne(newCluster(t, embedded(t)))
			if login {
				r.enableLogin()
			}
			r.do(putOldKeys())
			r.tryOldLastPage(func() {
				r.do([]clientv3.Op{clientv3.OpDelete("old5")})
				must(r.client.UserAdd(t.Context(), "new", "password"))(t)
			})
		})
	}
}

// The last page is newer than the index, so a replay from there would make its last revisions twice.
//
//test:needs labs old-etcds
func TestRepeatedValueHidesNoNewerLastPage(t *testing.T) {
	t.Parallel()
	beat := clientv3.OpPut("heartbeat", "alive")
	cases := map[string][]clientv3.Op{
		"the same value": {beat},
		"new values":     {clientv3.OpPut("new", "1"), clientv3.OpPut("new", "2"), beat},
		"a deletion":     {beat, clientv3.OpDelete("old5")},
	}
	tryOnVersions(t, cases, func(t *testing.T, bin string, newer []clientv3.Op) {
		r := startOne(newCluster(t, bin))
		r.do(append(putOldKeys(), beat))
		old := r.readDatabase()
		r.do(newer)
		mixed := setIndex(r.readDatabase(), old)
		r.do([]clientv3.Op{clientv3.OpPut("late", "1"), changeAt(r.revision+1, clientv3.OpPut("late", "2"))})
		r.kill()

		want, _ := r.at(r.revision)
		a := r.salvageWith(mixed)
		if got, _ := readSnapshot(t, a.File); !maps.Equal(got, want) || a.Exact {
			t.Errorf("got  %q\nwant %q\n%+v", got, want, a)
		}
	})
}

// An old branch page leads to all leaves but the last, and that has the rest of a transaction.
//
//test:needs labs
func TestDatabaseEndsWithinATransaction(t *testing.T) {
	t.Parallel()
	exists := []clientv3.Cmp{clientv3.Compare(clientv3.Version("old2"), ">", 0)}
	puts := []clientv3.Op{clientv3.OpPut("a", "1"), clientv3.OpPut("b", "2")}
	cases := map[string][]clientv3.Op{
		"puts":          {clientv3.OpTxn(exists, puts, nil)},
		"repeated puts": {clientv3.OpTxn(exists, puts, nil), clientv3.OpTxn(exists, puts, nil)},
		"a deletion":    {clientv3.OpTxn(exists, []clientv3.Op{puts[0], clientv3.OpDelete("old5")}, puts)},
		"a prefix":      {clientv3.OpDelete("old", clientv3.WithPrefix())},
	}
	for name, last := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startOne(newCluster(t, embedded(t)))
			r.do(append(putOldKeys(), last...))
			whole := r.readDatabase()
			r.do([]clientv3.Op{clientv3.OpPut("late", "value")})
			r.kill()

			r.wantAllWrites(whole, editBucket(t, whole, "key", deleteLastRecord))
		})
	}
}

//test:needs labs
func TestDatabaseEndsWithinARevocation(t *testing.T) {
	t.Parallel()
	r := startOne(newCluster(t, embedded(t)))
	r.do(putOldKeys())
	lease := must(r.client.Grant(t.Context(), 3600))(t).ID
	r.do([]clientv3.Op{clientv3.OpPut("a", "1", clientv3.WithLease(lease)), clientv3.OpPut("b", "2", clientv3.WithLease(lease))})
	must(r.client.Revoke(t.Context(), lease))(t)
	r.catchUp()
	partial := editBucket(t, r.readDatabase(), "key", deleteLastRecord)
	r.kill()

	a := r.salvageWith(partial)
	if untrue, _ := r.judge(t, a); a.Exact || len(untrue) > 0 {
		t.Errorf("%q\n%+v", untrue, a)
	}
}

func deleteLastRecord(b *bbolt.Bucket) error {
	revision, _ := b.Cursor().Last()
	return b.Delete(revision)
}

// The WAL mends a lost page. Only then does it show that the last page is an old one.
//
//test:needs labs
func TestLostPageAndOldLastPage(t *testing.T) {
	t.Parallel()
	r := startOne(newCluster(t, embedded(t)))
	r.do(slices.Concat(putOldKeys(), fillPages("early "), fillPages("lost page "), fillPages("late ")))
	old := r.readDatabase()
	r.do([]clientv3.Op{clientv3.OpDelete("old5")})
	old = setIndex(old, r.readDatabase())
	r.kill()

	want, _ := r.at(r.revision)
	a := r.salvageWith(clearPagesWith(old, "lost page"))
	if got, _ := readSnapshot(t, a.File); !maps.Equal(got, want) {
		t.Errorf("got %d keys, want %d: %+v", len(got), len(want), a)
	}
}

// Of two writes that the last page lacks, the WAL still has the first.
//
//test:needs labs
func TestLostEntryHidesNoOldLastPage(t *testing.T) {
	t.Parallel()
	r := startOne(newCluster(t, embedded(t)))
	r.do(putOldKeys())
	old := r.readDatabase()
	r.do([]clientv3.Op{clientv3.OpDelete("old5"), clientv3.OpPut("lost", "value 2")})
	whole := r.readDatabase()
	r.do([]clientv3.Op{clientv3.OpPut("late", "value")})
	r.kill()

	if a := r.salvageWith(whole); !a.Exact || a.Revision != r.revision {
		t.Errorf("with the whole database: %+v", a)
	}
	if a := r.salvageWith(setIndex(old, whole)); a.Exact || a.IsConfirmed("old5") {
		t.Errorf("%+v", a)
	}
}

// An old page of leases lacks one. The WAL has its grant before the database's index, and its use and its end after it.
//
//test:needs labs old-etcds
func TestLaterRevocationHidesNoLostLease(t *testing.T) {
	t.Parallel()
	for version, bin := range listVersions(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			tryLostLease(t, bin)
		})
	}
}

func tryLostLease(t *testing.T, bin string) {
	t.Helper()
	r := startOne(newCluster(t, bin))
	r.do(putOldKeys())
	lease := must(r.client.Grant(t.Context(), 3600))(t).ID
	r.do([]clientv3.Op{clientv3.OpPut("early", "value")})
	id := binary.BigEndian.AppendUint64(nil, uint64(lease))
	old := editBucket(t, r.readDatabase(), "lease", func(b *bbolt.Bucket) error { return b.Delete(id) })
	r.do([]clientv3.Op{clientv3.OpPut("late", "value"), clientv3.OpPut("old5", "leased", clientv3.WithLease(lease))})
	must(r.client.Revoke(t.Context(), lease))(t)
	r.catchUp()
	r.kill()

	a := r.salvageWith(old)
	if untrue, _ := r.judge(t, a); a.Exact || len(untrue) > 0 || a.IsConfirmed("old5") {
		t.Errorf("%q\n%+v", untrue, a)
	}
}

func editBucket(t *testing.T, database []byte, name string, edit func(*bbolt.Bucket) error) []byte {
	t.Helper()
	file := testenv.TempFile(t, "db", database)
	testenv.UpdateDatabase(t, file, func(tx *bbolt.Tx) error { return edit(tx.Bucket([]byte(name))) })
	return testenv.UpdateDatabase(t, file, func(*bbolt.Tx) error { return nil }) // so that the previous transaction is the same
}

// An old page of leases has one that root has revoked, so a replay accepts a put that etcd refused.
//
//test:needs labs
func TestLoginHidesNoRevokedLease(t *testing.T) {
	t.Parallel()
	r := startOne(newCluster(t, embedded(t)))
	r.enableLogin()
	r.do(putOldKeys())
	lease := must(r.client.Grant(t.Context(), 3600))(t).ID
	old := r.readDatabase()
	must(r.client.Revoke(t.Context(), lease))(t)
	old = setIndex(old, r.readDatabase())
	if _, err := r.client.Put(t.Context(), "refused", "value", clientv3.WithLease(lease)); err == nil {
		t.Fatal("the lease still exists")
	}
	r.do([]clientv3.Op{clientv3.OpPut("late", "value")})
	r.kill()

	if a := r.salvageWith(old); a.Exact || a.IsConfirmed("refused") {
		t.Errorf("%+v", a)
	}
}

// salvageWith puts a database beside the WAL. The WAL alone is not enough.
func (r *recording) salvageWith(database []byte) *salvage.Account {
	w := r.copyMember(r.t, 1, false)
	w.edit(w.wals[0], func(data []byte) []byte { return bytes.ReplaceAll(data, []byte("value 2"), []byte("garbage")) })
	testenv.Must(r.t, os.WriteFile(w.db, database, 0o600))
	return must(salvageFiles(r.t, 0, w.dir))(r.t)
}

// tryOldLastPage tries a whole database, and one that lacks the writes of hide.
func (r *recording) tryOldLastPage(hide func()) {
	old := r.readDatabase()
	hide()
	whole := r.readDatabase()
	r.do([]clientv3.Op{clientv3.OpPut("late", "1"), changeAt(r.revision+1, clientv3.OpPut("late", "2"))})
	r.kill()
	r.wantAllWrites(whole, setIndex(old, whole))
}

// wantAllWrites also wants the result of the whole database to be exact.
func (r *recording) wantAllWrites(whole, damaged []byte) {
	want, _ := r.at(r.revision)
	for isWhole, database := range map[bool][]byte{true: whole, false: damaged} {
		a := r.salvageWith(database)
		if got, _ := readSnapshot(r.t, a.File); !maps.Equal(got, want) || isWhole && !a.Exact {
			r.t.Errorf("whole: %v\ngot  %q\nwant %q\n%+v", isWhole, got, want, a)
		}
	}
}

// readDatabase returns the database of the running member, with all writes and one root.
func (r *recording) readDatabase() []byte {
	must(r.client.Defragment(r.t.Context(), r.url(1, 12379)))(r.t)
	return must(os.ReadFile(r.data(1) + "/member/snap/db"))(r.t)
}

// setIndex gives a database the log index of another one.
func setIndex(data, other []byte) []byte {
	name := []byte("consistent_index")
	data = bytes.Clone(data)
	var index uint64
	for _, rest := range bytes.Split(other, name)[1:] {
		index = max(index, binary.BigEndian.Uint64(rest))
	}
	for _, rest := range bytes.Split(data, name)[1:] {
		binary.BigEndian.PutUint64(rest, index)
	}
	return data
}
