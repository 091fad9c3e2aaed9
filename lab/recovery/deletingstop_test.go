package recovery_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// tidyService deletes the data after each stop, as a wrapper script might.
type tidyService struct {
	lab.Service
	dataDir string
}

func (s tidyService) Stop(ctx context.Context) error {
	return errors.Join(s.Service.Stop(ctx), os.RemoveAll(s.dataDir))
}

// upWithDeletingStops starts a lab that operations take for somebody's cluster.
func upWithDeletingStops(t *testing.T, size int) *bench {
	testenv.NeedsLinux(t, "files are pinned through /proc")
	b := up(t, size, 0)
	b.Spec.Adopt = &lab.Adopt{Name: "theirs", Confirmed: "theirs"}
	for _, m := range b.Nodes {
		m.Etcd.Service = tidyService{Service: m.Etcd.Service, dataDir: m.Etcd.DataDir}
	}
	return b
}

//test:needs labs
func TestTheOnlyMemberKeepsAllWritesUpToAStopThatDeletesItsData(t *testing.T) {
	t.Parallel()
	b := upWithDeletingStops(t, 1)
	cli := labtest.Connect(t, b.Cluster, b.Nodes[0])
	ctx, stopWriting := context.WithCancel(t.Context())
	var acknowledged []string
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			key := fmt.Sprint("order/", n)
			if _, err := cli.Put(ctx, key, "paid"); err == nil {
				acknowledged = append(acknowledged, key)
			}
		}
	})
	err := operation.Run(t.Context(), b.Env, "rolling-restart", &members.RollingRestart{}, operation.Options{BreakQuorum: true})
	stopWriting()
	writer.Wait()
	testenv.Must(t, err)

	if len(acknowledged) == 0 {
		t.Fatal("no write was acknowledged")
	}
	for _, key := range acknowledged {
		if got, err := cli.Get(t.Context(), key); err != nil || got.Count != 1 {
			t.Fatalf("%s is lost: %v", key, err)
		}
	}
}

//test:needs labs
func TestTheCopyOfAnAbandonedOperationCanBeRestored(t *testing.T) {
	t.Parallel()
	b := upWithDeletingStops(t, 2)
	b.Put(t, "order/1", "paid")
	survivor := b.Nodes[0]
	testenv.Must(t, b.Nodes[1].Etcd.Stop(t.Context()))

	loseDisk := func(ctx context.Context, what string, call func(context.Context) error) error {
		if what == "verify: stop m1, m2" {
			testenv.Must(t, os.RemoveAll(survivor.Etcd.DataDir))
		}
		return call(ctx)
	}
	err := b.recoverQuorum("", operation.Options{Wrap: loseDisk})
	b.says(err, "the rollback is unfinished", "--abandon", "survivor-", "on this machine")
	open, err := operation.Unfinished(b.Cluster)
	testenv.Must(t, err, gate.PassUnasked(t.Context(), b.Env, &recovery.Abandon{}))

	// The first of them is made of the member's files, and the last one is from its host.
	copies := operation.ListLocalCopies(b.Cluster, *open)
	for _, left := range []operation.Copy{copies[0], copies[len(copies)-1]} {
		testenv.Must(t, b.run(&restore.Restore{File: left.Path, Force: true, Foreign: true}, operation.Options{}))
		b.Has(t, "order/1", "paid")
	}
	plan, err := (&recovery.Discard{}).Plan(t.Context(), b.Env)
	testenv.Must(t, err)
	b.says(errors.New(plan.Loss.String()), operation.CopiesDir(b.Cluster, open.ID))
}
