package salvage_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/powercut"
)

func TestMain(m *testing.M) { labtest.Main(m) }

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		testenv.Must(t, err)
		return v
	}
}

func newRandom(t *testing.T) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(testenv.Seed(), uint64(len(t.Name()))))
}

// embedded is a directory with the etcd and the etcdutl that are linked in.
func embedded(t *testing.T) string {
	t.Helper()
	dir, binary := t.TempDir(), cmp.Or(os.Getenv("ETCDRILL_BINARY"), must(os.Executable())(t))
	for _, tool := range []string{"etcd", "etcdutl"} {
		testenv.Must(t, os.Symlink(binary, filepath.Join(dir, tool)))
	}
	return dir
}

// cluster is stock etcd, each member at a loopback address of its own.
type cluster struct {
	t        *testing.T
	bin, dir string
	network  string
	running  map[int]*exec.Cmd
	disk     *powercut.Disk // that the only member runs on; may be nil
	client   *clientv3.Client
	login    bool
}

func newCluster(t *testing.T, bin string) *cluster {
	t.Helper()
	testenv.SkipIfQuick(t)
	c := &cluster{t: t, bin: bin, dir: t.TempDir(), running: map[int]*exec.Cmd{},
		network: fmt.Sprintf("127.%d.%d.", 200+rand.IntN(50), rand.IntN(256))}
	t.Cleanup(c.kill)
	return c
}

func (c *cluster) url(m, port int) string { return fmt.Sprintf("http://%s%d:%d", c.network, m, port) }
func (c *cluster) data(m int) string      { return filepath.Join(c.dir, fmt.Sprint("m", m)) }

func (c *cluster) start(m int, peers []int, flags ...string) {
	var initial []string
	for _, p := range peers {
		initial = append(initial, fmt.Sprintf("m%d=%s", p, c.url(p, 12380)))
	}
	cmd := exec.Command(filepath.Join(c.bin, "etcd"), append([]string{"--name=" + fmt.Sprint("m", m), "--data-dir=" + c.data(m),
		"--listen-client-urls=" + c.url(m, 12379), "--advertise-client-urls=" + c.url(m, 12379), "--listen-peer-urls=" + c.url(m, 12380),
		"--initial-advertise-peer-urls=" + c.url(m, 12380), "--initial-cluster=" + strings.Join(initial, ","), "--strict-reconfig-check=false",
		"--heartbeat-interval=50", "--election-timeout=500", "--snapshot-count=300", "--bcrypt-cost=4", "--unsafe-no-fsync",
		"--backend-batch-interval=20ms"}, flags...)...)
	cmd.Env = []string{}
	if c.disk != nil {
		cmd.Args = c.disk.StartCommand("etcdrill", cmd.Args...)
	}
	testenv.Must(c.t, cmd.Start())
	c.running[m] = cmd
}

func (c *cluster) stop(m int) {
	_ = c.running[m].Process.Kill()
	_ = c.running[m].Wait()
	delete(c.running, m)
}

func (c *cluster) kill() {
	for _, cmd := range c.running {
		_ = cmd.Process.Kill()
	}
	for m := range c.running {
		c.stop(m)
	}
	if c.client != nil {
		_ = c.client.Close()
	}
}

// until repeats what may fail while a leader is elected.
func (c *cluster) until(what string, do func(ctx context.Context) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	testenv.Must(c.t, lab.Until(ctx, what, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		return do(ctx)
	}))
}

func (c *cluster) dial(user string) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: []string{c.url(1, 12379)}, Logger: zap.NewNop(), DialTimeout: 5 * time.Second}
	if user != "" {
		config.Username, config.Password = user, user+"-password"
	}
	return clientv3.New(config)
}

// connect talks to m1, which no history kills before its end.
func (c *cluster) connect() {
	c.t.Helper()
	c.until("a quorum", func(ctx context.Context) (err error) {
		if c.client != nil {
			_ = c.client.Close()
		}
		if c.client, err = c.dial(map[bool]string{true: "root"}[c.login]); err == nil {
			_, err = c.client.Get(ctx, "x")
		}
		return err
	})
}

// recording is what a cluster has left, and what its clients saw.
type recording struct {
	*cluster
	members   []int
	random    *rand.Rand
	events    []*clientv3.Event // all, from a watch
	others    map[int64]string  // leases and users at some revisions, as etcd listed them
	snapshots []string
	oldFiles  []string // earlier copies of the database of m1
	recent    [][]byte // that database after each of the last requests; see shape
	leases    []clientv3.LeaseID
	compacted int64
	revision  int64
	guest     *clientv3.Client
	shape     shape
}

// shape is the kind of a history.
type shape struct {
	members, requests int
	long, login       bool // long: its WAL has two files
	quiet             bool // no transaction is being written at its end
	restored          bool // early on, from its own snapshot. One member only
	repeats           bool // clients write the same few values to the same few keys
	guarded           bool // clients change keys only as Kubernetes does
	recent            int  // so many more requests follow, and the database is copied after each
	recorded          bool // its syncs are, for a power cut. One member only
}

// record lets a cluster live through everything, and cuts its power.
func record(t *testing.T, bin string, random *rand.Rand, s shape) *recording {
	t.Helper()
	r := &recording{cluster: newCluster(t, bin), random: random, members: []int{1, 2, 3}[:s.members], others: map[int64]string{}}
	r.shape = s
	if s.recorded {
		r.disk = &powercut.Disk{Roots: []string{r.data(1)}, Synced: t.TempDir()}
	}
	for _, m := range r.members {
		r.start(m, r.members)
	}
	r.connect()
	for phase := range 8 {
		for range s.requests / 8 {
			r.request()
		}
		r.catchUp()
		r.oldFiles = append(r.oldFiles, filepath.Join(r.dir, fmt.Sprint("old", phase)))
		copyFile(t, filepath.Join(r.data(1), "member/snap/db"), r.oldFiles[phase])
		r.disturb(phase, s)
	}
	for range 10 {
		r.request()
	}
	for range s.recent {
		r.request()
		r.saveSnapshot("recent") // it commits
		r.recent = append(r.recent, must(os.ReadFile(r.data(1)+"/member/snap/db"))(t))
	}
	if r.catchUp(); s.quiet {
		must(r.client.Defragment(t.Context(), r.url(1, 12379)))(t)
	}
	r.kill()
	return r
}

func (r *recording) disturb(phase int, s shape) {
	ctx := r.t.Context()
	switch {
	case phase == 0 && s.login:
		r.enableLogin()
	case phase == 1 && s.members > 1: // m4 gets the log, or a snapshot
		r.until("a new member", func(ctx context.Context) error {
			_, err := r.client.MemberAddAsLearner(ctx, []string{r.url(4, 12380)})
			return err
		})
		r.start(4, []int{1, 2, 3, 4}, "--initial-cluster-state=existing")
	case phase == 2 && s.long: // transactions that fail change nothing but the WAL
		for range 48 {
			_, _ = r.client.Txn(ctx).If(clientv3.Compare(clientv3.Version("none"), ">", 0)).Then(clientv3.OpPut("none",
				strings.Repeat("x", 1_400_000))).Commit()
		}
	case phase == 4 && s.members > 1:
		r.stop(4)
		r.until("a member less", func(ctx context.Context) error {
			list, err := r.client.MemberList(ctx)
			for i := 0; err == nil && i < len(list.Members); i++ {
				if list.Members[i].IsLearner {
					_, err = r.client.MemberRemove(ctx, list.Members[i].ID)
				}
			}
			return err
		})
	case phase == 5: // an election
		// Before 3.7, a restart may apply a refused transaction. So the database must be past all of them.
		_, _ = r.client.Put(ctx, "restart", "")
		r.saveSnapshot("committed")
		for _, m := range r.members {
			r.stop(m)
		}
		for _, m := range r.members {
			r.start(m, r.members)
		}
		r.connect()
		if r.guest != nil {
			_ = r.guest.Close()
			r.guest = must(r.dial("guest"))(r.t)
		}
	}
	if phase%2 == 1 && phase < 7 {
		r.compacted = r.revision - r.random.Int64N(40)
		_, _ = r.client.Compact(ctx, r.compacted, clientv3.WithCompactPhysical())
		r.snapshots = append(r.snapshots, r.saveSnapshot(fmt.Sprint("snapshot", phase)))
	}
	if phase == 1 && s.restored {
		r.stop(1)
		r.restore(r.snapshots[0])
	}
}

func (c *cluster) findRestoreTool() string {
	tool := filepath.Join(c.bin, "etcdutl")
	if _, err := os.Stat(tool); err != nil {
		return filepath.Join(c.bin, "etcdctl")
	}
	return tool
}

// restore gives the stopped m1 a new data directory, and starts it.
func (c *cluster) restore(snapshot string, flags ...string) {
	c.t.Helper()
	testenv.Must(c.t, os.RemoveAll(c.data(1)))
	args := []string{"snapshot", "restore", snapshot, "--data-dir", c.data(1), "--name=m1",
		"--initial-cluster=m1=" + c.url(1, 12380), "--initial-advertise-peer-urls=" + c.url(1, 12380)}
	testenv.Must(c.t, exec.Command(c.findRestoreTool(), append(args, flags...)...).Run())
	c.start(1, []int{1})
	c.connect()
}

func (c *cluster) saveSnapshot(name string) string {
	c.t.Helper()
	file := filepath.Join(c.dir, name)
	c.until("a snapshot", func(ctx context.Context) error {
		in, err := c.client.Snapshot(ctx)
		if err != nil {
			return err
		}
		data, err := io.ReadAll(in)
		return errors.Join(err, in.Close(), os.WriteFile(file, data, 0o600))
	})
	return file
}

func (r *recording) enableLogin() {
	ctx, t := r.t.Context(), r.t
	for _, name := range []string{"root", "guest"} {
		must(r.client.RoleAdd(ctx, name))(t)
		must(r.client.UserAdd(ctx, name, name+"-password"))(t)
		must(r.client.UserGrantRole(ctx, name, name))(t)
	}
	must(r.client.RoleGrantPermission(ctx, "guest", "key/0", "key/1", clientv3.PermissionType(clientv3.PermReadWrite)))(t)
	must(r.client.AuthEnable(ctx))(t)
	r.login = true
	r.connect()
	r.guest = must(r.dial("guest"))(t)
	t.Cleanup(func() { _ = r.guest.Close() })
}

func (r *recording) key() string {
	if r.shape.repeats && r.random.IntN(4) > 0 {
		return fmt.Sprintf("key/%03d", r.random.IntN(6))
	}
	return fmt.Sprintf("key/%03d", r.random.IntN(250))
}

// value makes one that no other key has, unless it is empty.
func (r *recording) value(key string) string {
	if r.shape.repeats && r.random.IntN(8) > 0 {
		return "<" + key + strings.Repeat([]string{" on", " off"}[r.random.IntN(2)], 40)
	}
	size := []int{0, 20, 100, 100, 300, 300, 900, 900, 2500, 9000}[r.random.IntN(10)]
	value := make([]byte, size+r.random.IntN(size+1))
	for i := range value {
		value[i] = byte(r.random.Uint32())
	}
	return string(value)
}

// request sends any request. Many fail, and the watch tells what became of them.
func (r *recording) request() {
	ctx, cancel := context.WithTimeout(r.t.Context(), 20*time.Second)
	defer cancel()
	c, key, n := r.client, r.key(), r.random.IntN(100)
	lease := clientv3.NoLease
	if len(r.leases) > 0 {
		lease = r.leases[len(r.leases)-1-r.random.IntN(min(len(r.leases), 12))]
	}
	switch {
	case r.shape.guarded && n < 83:
		r.changeGuarded(ctx, key, lease)
		return
	case n < 35:
		_, _ = c.Put(ctx, key, r.value(key))
	case n < 45:
		_, _ = c.Put(ctx, key, r.value(key), clientv3.WithLease(lease))
	case n < 47:
		_, _ = c.Put(ctx, key, "", clientv3.WithIgnoreValue())
	case n < 55:
		_, _ = c.Delete(ctx, key)
	case n < 56:
		_, _ = c.Delete(ctx, key[:len(key)-1], clientv3.WithPrefix())
	case n < 66:
		_, _ = c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).Then(clientv3.OpPut(key,
			r.value(key))).Else(clientv3.OpGet(key)).Commit()
	case n < 80:
		other := r.key()
		_, _ = c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), ">", r.revision-100)).
			Then(clientv3.OpPut(key, r.value(key)), clientv3.OpPut("other/"+key, r.value("other/"+key))).Else(clientv3.OpDelete(key),
			clientv3.OpPut(other, r.value(other))).Commit()
	case n < 83 && len(r.members) == 1: // it fails if that revision is compacted. Other members of 3.5 and 3.6 would apply it
		_, _ = c.Txn(ctx).Then(clientv3.OpPut(key, r.value(key)),
			clientv3.OpGet(key, clientv3.WithRev(max(1, r.compacted-3+r.random.Int64N(6))))).Commit()
	case n < 89:
		if granted, err := c.Grant(ctx, 3600+r.random.Int64N(1000)); err == nil {
			r.leases = append(r.leases, granted.ID)
		}
	case n < 92:
		_, _ = c.Revoke(ctx, lease)
	case n < 94:
		_, _ = c.UserAdd(ctx, fmt.Sprint("user", r.random.IntN(20)), "password")
	case n < 95:
		_, _ = c.UserDelete(ctx, fmt.Sprint("user", r.random.IntN(20)))
	case r.guest != nil:
		_, _ = r.guest.Put(ctx, key, r.value(key))
	}
	if n < 35 && r.random.IntN(2) == 0 {
		r.listOthers(ctx)
	}
}

// changeGuarded creates, updates or deletes a key if it is at the revision that was read. Some readings are outdated.
func (r *recording) changeGuarded(ctx context.Context, key string, lease clientv3.LeaseID) {
	at := int64(0)
	if r.random.IntN(6) == 0 {
		at = r.revision
	}
	seen, err := r.client.Get(ctx, key, clientv3.WithRev(at))
	if err != nil {
		return
	}
	var revision int64
	if len(seen.Kvs) > 0 {
		revision = seen.Kvs[0].ModRevision
	}

	change := clientv3.OpPut(key, r.value(key))
	switch r.random.IntN(8) {
	case 0:
		change = clientv3.OpDelete(key)
	case 1:
		change = clientv3.OpPut(key, r.value(key), clientv3.WithLease(lease))
	}
	_, _ = r.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).Then(change).Else(clientv3.OpGet(key)).Commit()
}

// listOthers asks for leases and users right after a put.
func (r *recording) listOthers(ctx context.Context) {
	now, err := r.client.Put(ctx, "mark", r.value("mark"))
	leases, lerr := r.client.Leases(ctx)
	users, uerr := r.client.UserList(ctx)
	if errors.Join(err, lerr, uerr) != nil {
		return
	}
	all := users.Users
	for _, l := range leases.Leases {
		all = append(all, fmt.Sprint("lease ", int64(l.ID)))
	}
	slices.Sort(all)
	r.others[now.Header.Revision] = strings.Join(all, ",")
}

// catchUp watches up to the present revision.
func (r *recording) catchUp() {
	r.t.Helper()
	r.connect()
	r.until("the events", func(ctx context.Context) error {
		now, err := r.client.Get(ctx, "x")
		if err != nil || now.Header.Revision <= max(1, r.revision) {
			return err
		}
		for response := range r.client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(r.revision+1)) {
			for _, e := range response.Events {
				r.events, r.revision = append(r.events, e), e.Kv.ModRevision
			}
			if r.revision >= now.Header.Revision {
				return nil
			}
		}
		return errors.New("the watch has ended")
	})
}

// copyFile leaves out the zeros at the end of a WAL file.
func copyFile(t testing.TB, from, to string) {
	t.Helper()
	data := must(os.ReadFile(from))(t)
	testenv.Must(t, os.MkdirAll(filepath.Dir(to), 0o700))
	testenv.Must(t, os.WriteFile(to, trimZeros(data), 0o600))
	testenv.Must(t, os.Truncate(to, int64(len(data))))
}

func trimZeros(data []byte) []byte {
	for zeros := string(make([]byte, 4096)); len(data) > 4096 && string(data[len(data)-4096:]) == zeros; {
		data = data[:len(data)-4096]
	}
	return data
}
