package recovery_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// Live keys fill the quota, so compaction frees next to nothing.
//
//test:needs labs
func TestFreeSpaceFullOfLiveKeys(t *testing.T) {
	t.Parallel()
	b := upWith(t, 1, 0, func(s *lab.Spec) { s.Quota, s.Flags = 4<<20, map[string]string{"bcrypt-cost": "4"} })
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		for i := range 10 {
			if _, err := cli.Put(ctx, fmt.Sprintf("/registry/events/ns%d/event", i), strings.Repeat("x", 370<<10)); err != nil {
				return err
			}
			if _, err := cli.Defragment(ctx, b.Nodes[0].Etcd.ClientURL); err != nil { // keeps the file as small as its keys
				return err
			}
		}
		err := labtest.EnableAuth(ctx, cli, "secret")
		return errors.Join(err, etcd.SaveLogin(b.Dir, etcd.Login{User: "root", Password: "secret"}))
	})
	raiseAlarm := func() {
		b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
			if _, err := cli.Put(ctx, "large", strings.Repeat("x", 1<<20)); !errors.Is(err, rpctypes.ErrNoSpace) {
				return errors.Join(err, errors.New("the quota was not reached"))
			}
			return nil
		})
	}
	freeSpace := func(o operation.Options) error {
		return operation.Run(t.Context(), b.Env, "free-space", &members.FreeSpace{}, o)
	}
	wantFailure := func(when string, err error, alarms int) {
		t.Helper()
		for _, want := range []string{`"/registry/events/"`, "quota-backend-bytes", "etcdctl del --prefix"} {
			if lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), want) {
				t.Fatalf("%s: %v, want a failure that names %s", when, err, want)
			}
		}
		if notes := b.Notes(); strings.Contains(notes, "undo step") {
			t.Errorf("%s: it was rolled back:\n%s", when, notes)
		}
		if err := operation.RefuseUnfinished(b.Cluster); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		if got, err := etcd.Alarms(t.Context(), b.Env, b.Nodes[0]); err != nil || len(got) != alarms {
			t.Errorf("%s: alarms %q, %v, want %d", when, got, err, alarms)
		}
	}

	raiseAlarm()
	if err := freeSpace(operation.Options{Written: operation.Cut(3)}); !operation.WasCut(err) {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(b.Commands(), func(c lab.Event) bool {
		return strings.Contains(strings.Join(c.Argv, " "), "--physical --command-timeout=")
	}) {
		t.Error("the compaction has etcdctl's default timeout, which is too short for a million keys")
	}
	wantFailure("resumed", operation.Resume(t.Context(), b.Env, recovery.Operations(), operation.Options{}), 0)
	wantFailure("repeated without an alarm", freeSpace(operation.Options{}), 0)

	// With a lower quota the keys don't fit at all.
	setQuota := func(quota int64) {
		t.Helper()
		m := b.Nodes[0]
		if err := settings.Reconfigure(t.Context(), m, func(s *settings.Settings) { s.Set("quota-backend-bytes", quota) }); err != nil {
			t.Fatal(err)
		}
		if err := operation.Run(t.Context(), b.Env, "rolling-restart", &members.RollingRestart{Member: lab.Selector{Text: "voters"}}, operation.Options{BreakQuorum: true}); err != nil {
			t.Fatal(err)
		}
	}
	setQuota(3 << 20)
	raiseAlarm()
	wantFailure("above the quota", freeSpace(operation.Options{}), 1)
	noSnapshot := operation.Options{Backup: func(context.Context, *lab.Env) error { return errors.New("one more snapshot") }}
	wantFailure("again from cron", operation.Run(t.Context(), b.Env, "free-space", &members.FreeSpace{OnlyOnAlarm: true}, noSnapshot), 1)

	// The remedy works.
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		_, err := cli.Delete(ctx, "/registry/events/", clientv3.WithPrefix())
		return err
	})
	if err := freeSpace(operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Put(t, "large", strings.Repeat("x", 1<<20))
}
