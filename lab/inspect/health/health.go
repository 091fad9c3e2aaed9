// Package health tests what "healthy" claims of members that have a leader: that they commit in time, and that they
// agree. Each test could fail, and none changes a key.
package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Result is how a test has ended.
type Result int

// The results.
const (
	Unanswered Result = iota // it was tried, and shows nothing
	Proved
	Refuted
	NeedsLogin
)

// Proof is a test with its result.
type Proof struct {
	Result Result
	Detail string // what was seen, as a clause
}

// Report is what the tests have shown.
type Report struct {
	Commits   Proof
	Agreement Proof
	Syncs     []Syncs
}

// Syncs are those of a member's WAL during the tests.
type Syncs struct {
	Member string
	Count  int
	Mean   time.Duration
}

const (
	// commitLimit is the default timeout of etcdctl.
	commitLimit = 5 * time.Second
	// commits is how many are sent through each member, so that its metrics have some syncs.
	commits = 3
	// compareLimit is how long members may take to become comparable. A large database adds to it.
	compareLimit = 15 * time.Second
)

// Prove tests the nodes of a cluster, which must be voting members.
func Prove(ctx context.Context, cluster *lab.Cluster) Report {
	c := *cluster
	if !c.Spec.IsReadOnly() {
		c.Spec.Adopt = &lab.Adopt{} // otherwise the comparison may write a mark
	}

	before := readMetrics(ctx, &c)
	report := Report{Commits: proveCommits(ctx, &c)}
	after := readMetrics(ctx, &c)
	for i, m := range c.Nodes {
		report.Syncs = append(report.Syncs, countSyncs(m.Name, before[i], after[i]))
		c.ExpectData(int64(after[i]["etcd_mvcc_db_total_size_in_bytes"]))
	}

	switch report.Commits.Result {
	case NeedsLogin:
		report.Agreement = proveAgreement(ctx, &c)
	case Proved:
		report.Agreement = proveAgreement(ctx, &c)
		if behind := findBehind(c.Nodes, before, after); behind != "" && report.Agreement.Result == NeedsLogin {
			report.Agreement = Proof{Refuted, behind}
		}
	}
	return report
}

func readMetrics(ctx context.Context, c *lab.Cluster) []etcd.Metrics {
	all := make([]etcd.Metrics, len(c.Nodes))
	_ = lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		all[i] = etcd.ReadMetrics(ctx, m)
		return nil
	})
	return all
}

func countSyncs(member string, before, after etcd.Metrics) Syncs {
	const histogram = "etcd_disk_wal_fsync_duration_seconds"
	count := after[histogram+"_count"] - before[histogram+"_count"]
	if count <= 0 || !isSameProcess(before, after) {
		return Syncs{Member: member}
	}
	seconds := after[histogram+"_sum"] - before[histogram+"_sum"]
	return Syncs{Member: member, Count: int(count), Mean: time.Duration(seconds / count * float64(time.Second))}
}

// isSameProcess is false after a restart, and if a balancer has led to two members.
func isSameProcess(before, after etcd.Metrics) bool {
	const started = "process_start_time_seconds"
	return len(before) > 0 && before[started] == after[started]
}

func proveCommits(ctx context.Context, c *lab.Cluster) Proof {
	proofs := make([]Proof, len(c.Nodes))
	_ = lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		proofs[i] = commitThrough(ctx, c, m)
		return nil
	})

	for _, result := range []Result{Refuted, Unanswered, NeedsLogin} {
		if at := slices.IndexFunc(proofs, func(p Proof) bool { return p.Result == result }); at >= 0 {
			return proofs[at]
		}
	}
	return Proof{Proved, "requests commit through " + strings.Join(c.Names()[:len(c.Nodes)], ", ")}
}

// commitThrough forgives one failure, which an election may have caused.
func commitThrough(ctx context.Context, c *lab.Cluster, m *lab.Node) Proof {
	limit := c.Spec.Long(commitLimit)
	failures := 0
	for range commits {
		limited, cancel := context.WithTimeout(ctx, limit)
		err := etcd.Commit(limited, c, m)
		cancel()
		if errors.Is(err, etcd.ErrNeedsLogin) {
			return Proof{Result: NeedsLogin}
		}
		if err != nil {
			failures++
		}
		if failures > 1 {
			return explainFailure(ctx, c, m, err)
		}
	}
	return Proof{Result: Proved}
}

// explainFailure blames the cluster only if the member answers what needs no commit. Otherwise the way to it may be slow.
func explainFailure(ctx context.Context, c *lab.Cluster, m *lab.Node, err error) Proof {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(commitLimit/2))
	defer cancel()
	_, _, silence := m.EtcdProcess().Get(ctx, "/version")

	isTimeout := slices.Contains([]codes.Code{codes.DeadlineExceeded, codes.Unavailable, codes.ResourceExhausted}, status.Code(err))
	if silence != nil || !isTimeout {
		return Proof{Unanswered, fmt.Sprintf("a request through %s failed: %s", m.Name, etcd.RefusalText(err))}
	}
	return Proof{Refuted, fmt.Sprintf("%s answers, but two requests through it were not committed (%s)", m.Name, etcd.RefusalText(err))}
}

func proveAgreement(ctx context.Context, c *lab.Cluster) Proof {
	if len(c.Nodes) == 1 {
		return Proof{Result: Proved}
	}
	if slices.ContainsFunc(c.Nodes, func(m *lab.Node) bool { return etcd.LacksLogin(ctx, c, m) }) {
		return Proof{Result: NeedsLogin}
	}

	ctx, cancel := context.WithTimeout(ctx, c.HashTimeout(compareLimit)*time.Duration(len(c.Nodes)))
	defer cancel()
	if lists := compareMemberLists(ctx, c); lists.Result != Proved {
		return lists
	}
	hashes, err := etcd.HashesInTurn(ctx, c, c.Nodes...) // never a quorum at once
	switch {
	case err != nil:
		return Proof{Unanswered, err.Error()}
	case !etcd.Equal(hashes):
		return Proof{Refuted, "their data differs: " + etcd.Describe(hashes)}
	}
	return Proof{Proved, fmt.Sprintf("they have the same member list, and the same data at revision %d", hashes[0].Revision)}
}

func compareMemberLists(ctx context.Context, c *lab.Cluster) Proof {
	var first []string
	for i, m := range c.Nodes {
		list, err := etcd.Members(ctx, c, false, m)
		if err != nil {
			return Proof{Unanswered, err.Error()}
		}
		var ids []string
		for _, listed := range list.Members {
			ids = append(ids, listed.HexID())
		}
		slices.Sort(ids)

		if i == 0 {
			first = ids
		}
		if !slices.Equal(ids, first) {
			return Proof{Refuted, fmt.Sprintf("%s lists the members %s, and %s lists %s", c.Nodes[0].Name, first, m.Name, ids)}
		}
	}
	return Proof{Result: Proved}
}

// findBehind needs no login. After a commit through a member, it has applied all that any member had applied before.
// So a lower revision than one of those shows that it has other data.
func findBehind(members []*lab.Node, before, after []etcd.Metrics) string {
	const revision = "etcd_debugging_mvcc_current_revision"
	for i, m := range members {
		for j, other := range members {
			own, known := after[i][revision]
			if known && own < before[j][revision] && isSameProcess(before[i], after[i]) {
				return fmt.Sprintf("%s is at revision %.0f with the log that took %s to %.0f", m.Name, own, other.Name, before[j][revision])
			}
		}
	}
	return ""
}
