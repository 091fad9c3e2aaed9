package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// readLaggingLogs reads the logs of running members that have applied other entries than a peer, or that an empty member could vote for.
// Only the log tells a member that has not yet heard of a commit from one whose disk is out of date. clients has a node for each server.
func (c *cluster) readLaggingLogs(ctx context.Context, clients *lab.Cluster) {
	ctx, cancel := clients.WithTimeout(ctx, hostLimit)
	defer cancel()
	hasEmptyVoter := slices.ContainsFunc(c.servers, func(s server) bool { return s.hasNoKeys() && (s.Runs() || s.Starting) })
	logs := make([]datadir.Log, len(c.servers))
	failed := make([]error, len(c.servers))
	_ = lab.Each(c.servers, func(i int, s server) error {
		differs := slices.ContainsFunc(c.servers, func(other server) bool {
			return !other.hasNoKeys() && (other.CommittedIndex() != s.CommittedIndex() || other.Revision() != s.Revision())
		})
		if (differs || hasEmptyVoter) && s.Runs() && !s.HasLog() && s.Stored.WAL && !s.hasNoKeys() {
			logs[i], failed[i] = s.Stored.ReadLog(ctx, clients.Nodes[i])
		}
		return nil
	})
	for i, s := range c.servers {
		if errors.Is(failed[i], datadir.ErrUnread) {
			s.NoteGap(failed[i])
		}
		if failed[i] == nil && !s.HasLog() && !s.Log.Damaged {
			s.Log = logs[i]
		}
	}
}

// checkLiveWALs completes the test of the next start. clients has a node for each server.
func (c *cluster) checkLiveWALs(ctx context.Context, clients *lab.Cluster) {
	ctx, cancel := clients.WithTimeout(ctx, hostLimit)
	defer cancel()
	_ = lab.Each(c.servers, func(i int, s server) error {
		restartsFromItsWAL := s.Data == survey.Present && s.Volatile.Why == "" && !s.NewWAL
		if !s.NextStart.Tested || !restartsFromItsWAL {
			return nil
		}
		switch err := datadir.CheckLiveWAL(ctx, clients.Nodes[i], s.Answer.Status.Applied); {
		case errors.Is(err, datadir.ErrDamagedWAL):
			s.NextStart.WALDamage = err.Error()
		case err != nil:
			s.NextStart.Untested = cmp.Or(s.NextStart.Untested, "its WAL was not read: "+err.Error())
		}
		return nil
	})
}

// explainWALDamage is only a warning, because the running process has all data.
func (c *cluster) explainWALDamage(s server) Finding {
	fix := []lab.Advice{lab.Comment("check its disk. Then let it join again with the data of the others:"),
		lab.Etcdrill("member", "repair", "--member", s.host.Name, "--force")}
	if len(c.voters) == 1 || s.adviseRecover() == nil {
		fix = []lab.Advice{s.proposeSnapshot("save a snapshot while it runs. After a stop, it needs that or the data of other members:")}
	}
	return s.newFinding(Soon, "don't restart etcd: it works, but could not start again ("+s.NextStart.WALDamage+")", fix...)
}
