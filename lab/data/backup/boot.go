package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/isolated"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Boot is the result of starting a throwaway member from a snapshot.
type Boot struct {
	Time     time.Time `json:"time"`
	Host     string    `json:"host"`
	Keys     int64     `json:"keys"`
	Hash     uint32    `json:"hash"`     // HashKV at the snapshot's revision
	Compared string    `json:"compared"` // "equal", or why the hash could not be compared with the source's
	Seconds  float64   `json:"seconds"`
}

func (o *Boot) String() string {
	return fmt.Sprintf("restored and booted on %s in %.1fs: %s, hash %08x, %s", o.Host, o.Seconds, lab.Counted(int(o.Keys), "key"), o.Hash, o.Compared)
}

// boot copies a snapshot to a member's host, restores it in a temporary directory, and
// starts a throwaway member from it: without peers, on a free port of loopback. That
// member must have the same keys as the file, and the same hash as the source (FE12).
// boot returns a *lab.Failure if it doesn't, and removes everything at the end. It calls
// expected only once the member runs.
func boot(ctx context.Context, e *lab.Env, m *lab.Node, file, name string, expected func() (*Snapshot, error)) (out *Boot, err error) {
	start := time.Now()
	ctx, stop := e.ShowProgress(ctx, m.Name, "test the snapshot in a throwaway member")
	defer stop()
	dir, done, err := workspace(ctx, e, m.Host)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, done()) }()
	source, err := provide(ctx, e, m.Host, file, dir)
	if err != nil {
		return nil, err
	}
	port, err := freePort(ctx, m.Host)
	if err != nil {
		return nil, err
	}
	t := throwaway{e: e, m: m, dir: dir, addr: port, token: settings.NewToken()}
	t.node = &lab.Node{Name: "throwaway on " + m.Name, Host: m.Host, Etcd: lab.Etcd{LocalURL: "http://" + port}}
	if m.Etcd.PKI != "" {
		t.node.Etcd.LocalURL = "https://" + port
	}
	t.node.Etcd.ClientURL = t.node.Etcd.LocalURL
	if _, err := etcd.Tool(ctx, e, m, "etcdutl", t.restore(source)...); err != nil {
		if exit, ok := errors.AsType[*lab.ExitError](err); ok {
			return nil, &lab.Failure{What: "snapshot " + name + ": restored for a throwaway member", Want: "etcdutl restores it", Got: exit.Error()}
		}
		return nil, err
	}
	err = t.run(ctx, func(ctx context.Context) error {
		s, err := expected()
		if err != nil {
			return err
		}
		// Read at the snapshot's revision, because a lease may expire meanwhile.
		var h etcd.Hash
		var both errgroup.Group
		both.Go(func() error { return t.verifyCounts(ctx, name, s) })
		both.Go(func() (err error) { h, err = etcd.HashAt(ctx, e.Cluster, t.node, s.Revision); return err })
		if err := both.Wait(); err != nil {
			return err
		}
		out = &Boot{Host: m.Name, Keys: s.Keys, Hash: h.Hash, Compared: "equal to the source's"}
		switch {
		case s.Hash == 0:
			out.Compared = "not compared: the source's is unknown"
		case s.HashedAt != h.Compact:
			out.Compared = fmt.Sprintf("not compared: the source was compacted at %d, this one at %d", s.HashedAt, h.Compact)
		case s.Hash != h.Hash:
			return &lab.Failure{What: fmt.Sprintf("hash at revision %d of a member booted from snapshot %s", s.Revision, name),
				Want: fmt.Sprintf("%08x, as %s has it", s.Hash, s.Source), Got: fmt.Sprintf("%08x", h.Hash)}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	out.Time, out.Seconds = time.Now().UTC(), time.Since(start).Seconds()
	e.Note(m.Name, "throwaway member: %s", out)
	return out, nil
}

// provide makes a snapshot readable on a host, and returns the arguments that name it to etcdutl. Hosts of
// a local lab read the very file whose checksum etcdrill verifies. Others get a copy, which etcdutl verifies.
func provide(ctx context.Context, e *lab.Env, h lab.Host, file, dir string) ([]string, error) {
	if e.Driver == "local" {
		file, err := filepath.Abs(file)
		return []string{file, "--skip-hash-check"}, err
	}
	there := path.Join(dir, "snapshot"+dataExt)
	return []string{there}, lab.UploadFile(ctx, h, there, 0o400, file)
}

// throwaway is a temporary member.
type throwaway struct {
	e     *lab.Env
	m     *lab.Node // it uses the host, tools and certificates of this node
	node  *lab.Node // the throwaway member
	dir   string
	addr  string // where it listens
	token string
}

func (t throwaway) server() isolated.Server {
	flags := []string{"--log-level=warn", "--unsafe-no-fsync"}
	if pki := t.m.Etcd.PKI; pki != "" {
		flags = append(flags, "--cert-file="+path.Join(pki, "server.crt"), "--key-file="+path.Join(pki, "server.key"),
			"--trusted-ca-file="+path.Join(pki, "ca.crt"), "--client-cert-auth")
	}
	binary := path.Join(t.m.Etcd.Bin, "etcd")
	return isolated.Server{Binary: binary, Name: "throwaway", Dir: t.dir, ClientURL: t.node.Etcd.LocalURL, Flags: flags}
}

func (t throwaway) restore(source []string) []string {
	return slices.Concat([]string{"snapshot", "restore"}, source, t.server().Identity(), []string{"--initial-cluster-token=" + t.token})
}

// run starts the member, calls look when it answers, and stops it.
func (t throwaway) run(ctx context.Context, look func(context.Context) error) error {
	t.e.Note(t.m.Name, "start a throwaway member from the snapshot")
	process := t.server().Start(ctx, t.m.Host)
	err := process.Await(ctx, "the throwaway member to answer", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, t.e.Spec.Long(2*time.Second))
		defer cancel()
		_, err := etcd.RevisionOf(ctx, t.e.Cluster, t.node, false)
		return err
	})
	if err == nil {
		err = process.Use(ctx, look)
	}
	if errors.Is(err, isolated.ErrEnded) {
		err = fmt.Errorf("the throwaway member is not running: %w", cmp.Or(process.Stop(), err))
	}
	process.Kill()
	return errors.Join(err, t.gone(context.WithoutCancel(ctx)))
}

// verifyCounts compares how many keys the member has, in all and below each prefix, with the snapshot. etcd counts
// in its index, which is much quicker than listing keys. The hash covers their values.
func (t throwaway) verifyCounts(ctx context.Context, name string, s *Snapshot) error {
	cli, err := etcd.Local(t.e.Cluster, t.node)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()
	want, got := map[string]int64{"": s.Keys}, map[string]int64{}
	for prefix := range s.Prefixes {
		for inner, n := range s.Prefixes {
			if prefix != "" && strings.HasPrefix(inner, prefix) {
				want[prefix] += n
			}
		}
	}
	for prefix := range want {
		r, err := cli.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly(), clientv3.WithRev(s.Revision), clientv3.WithSerializable())
		if err != nil {
			return fmt.Errorf("keys of %s: %w", t.node.Name, err)
		}
		got[prefix] = r.Count
	}
	return sameCounts("a member booted from snapshot "+name, want, got)
}

// gone waits until nothing listens on the port any more.
func (t throwaway) gone(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return lab.Until(ctx, "the throwaway member to be gone", func(ctx context.Context) error {
		if open, err := lab.IsListening(ctx, t.m.Host, t.addr); !open {
			return err
		}
		return fmt.Errorf("%s: something is still listening on %s", t.m.Name, t.addr)
	})
}

// freePort finds a free port on a host's loopback, below those of local labs, whose members
// must find theirs free after a crash, and below node ports and client connections.
func freePort(ctx context.Context, h lab.Host) (string, error) {
	for range 50 {
		addr := fmt.Sprintf("127.0.0.1:%d", 17000+rand.IntN(3000))
		quick, cancel := context.WithTimeout(ctx, 10*time.Second)
		open, err := lab.IsListening(quick, h, addr)
		cancel()
		if !open {
			return addr, err
		}
	}
	return "", fmt.Errorf("%s: no free port on loopback between 17000 and 20000", h.Name())
}
