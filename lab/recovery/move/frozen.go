package move

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// frozenSocket is the only address where a frozen member listens for clients. Only its
// own user may enter the directory. If the path is too long, it is relative: the members that
// etcdrill has set up run in that directory, as commands do.
func frozenSocket(m *lab.Node) string {
	if whole := path.Join(m.Host.Dir(), "door"); len(whole) <= maxSocketPath {
		return whole
	}
	return "door:0" // etcd wants a port with a relative path
}

// maxSocketPath is the length that every Unix allows for the path of a socket.
const maxSocketPath = 103

// frozenCtl runs etcdctl against a frozen member.
func frozenCtl(e *lab.Env, m *lab.Node, args ...string) lab.Cmd {
	inside := *m
	inside.Etcd.LocalURL, inside.Etcd.PKI = "unix://"+frozenSocket(m), ""
	return etcd.ToolCmd(e.Cluster, &inside, "etcdctl", args...)
}

// readFrozenHash reads the revision of a frozen member and the hash of its data.
func readFrozenHash(ctx context.Context, e *lab.Env, m *lab.Node) (etcd.Hash, error) {
	var status []struct {
		Status struct {
			Header struct {
				Revision int64 `json:"revision"`
			} `json:"header"`
			Leader uint64 `json:"leader"`
		}
	}
	var hash []struct {
		HashKV struct {
			Hash    uint32 `json:"hash"`
			Compact int64  `json:"compact_revision"`
		}
	}
	if err := askFrozen(ctx, e, m, &status, "endpoint", "status"); err != nil {
		return etcd.Hash{}, err
	}
	if len(status) != 1 || status[0].Status.Header.Revision == 0 || status[0].Status.Leader == 0 {
		return etcd.Hash{}, fmt.Errorf("%s has no revision or no leader", m.Name)
	}
	revision := status[0].Status.Header.Revision
	if err := askFrozen(ctx, e, m, &hash, "endpoint", "hashkv", fmt.Sprintf("--rev=%d", revision)); err != nil {
		return etcd.Hash{}, err
	}
	if len(hash) != 1 || hash[0].HashKV.Hash == 0 {
		return etcd.Hash{}, fmt.Errorf("%s returned no hash", m.Name)
	}
	return etcd.Hash{Node: m, Revision: revision, Hash: hash[0].HashKV.Hash, Compact: hash[0].HashKV.Compact}, nil
}

// askFrozen runs a read-only etcdctl command against a frozen member and parses its JSON.
// The command is not in the journal, because it runs many times.
func askFrozen(ctx context.Context, e *lab.Env, m *lab.Node, into any, args ...string) error {
	quiet := *e
	quiet.Journal = nil
	out, err := etcd.RunTool(ctx, &quiet, m, frozenCtl(e, m, append(args, "--write-out=json")...))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(out.Stdout, into); err != nil {
		return fmt.Errorf("%s: etcdctl %s: %w: %.200q", m.Name, strings.Join(args, " "), err, out.Stdout)
	}
	return nil
}

// waitForStandstill waits until no client can connect, and all members have had the same
// data at the same revision for a while.
func (f *freeze) waitForStandstill(ctx context.Context, e *lab.Env, while time.Duration) (restore.Content, error) {
	if err := lab.Each(f.sources, func(_ int, m *lab.Node) error {
		return control.VerifyPortClosed(ctx, m, "client port", m.Etcd.LocalURL)
	}); err != nil {
		return restore.Content{}, err
	}
	var at etcd.Hash // of the first member
	var since time.Time
	var finding error
	err := lab.Until(ctx, "the revisions to stop changing", func(ctx context.Context) error {
		all := make([]etcd.Hash, len(f.sources))
		err := lab.Each(f.sources, func(i int, m *lab.Node) (err error) {
			all[i], err = readFrozenHash(ctx, e, m)
			return err
		})
		if err != nil {
			since, finding = time.Time{}, nil
			return err
		}
		if finding = etcd.VerifyEqual(all); finding != nil {
			since = time.Time{}
			return finding
		}
		if all[0] != at || since.IsZero() {
			at, since = all[0], time.Now()
		}
		if quiet := time.Since(since); quiet < while {
			finding = &lab.Failure{What: "revision of the frozen members", Want: fmt.Sprintf("the same for %s", while), Got: fmt.Sprintf("%d, for %s", at.Revision, quiet.Round(time.Millisecond))}
			return finding
		}
		finding = nil
		return nil
	})
	if err != nil && finding != nil {
		err = finding
	}
	return restore.Content{Revision: at.Revision, Hash: at.Hash, Compacted: at.Compact}, err
}

// verifyUnmoved verifies that all members are still at the revision of the snapshot. A
// member at a later revision has accepted a write that the snapshot doesn't have.
func (f *freeze) verifyUnmoved(ctx context.Context, e *lab.Env) error {
	want := f.restore.Decided.Content
	return lab.Each(f.sources, func(_ int, m *lab.Node) error {
		st, err := m.Etcd.State(ctx)
		if err != nil {
			return fmt.Errorf("process of %s: %w", m.Name, err)
		}
		got, want := int64(0), want.Revision
		if st.Running {
			if err := control.VerifyPortClosed(ctx, m, "client port", m.Etcd.LocalURL); err != nil {
				return err
			}
			// A busy cluster may have no leader for a moment.
			var h etcd.Hash
			if err := lab.Until(ctx, m.Name+" to tell its revision", func(ctx context.Context) (err error) {
				h, err = readFrozenHash(ctx, e, m)
				return err
			}); err != nil {
				return err
			}
			got = h.Revision
		} else if got, err = restore.ReadStoredRevision(ctx, e, m); err != nil {
			return err
		} else {
			want = f.restore.Decided.Last
		}
		if got != want {
			return lab.Failf("%s accepted a write after the snapshot was saved: it is at revision %d, the snapshot at %d", m.Name, got, want)
		}
		return nil
	})
}
