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
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Result is how a test has ended.
type Result int

// The results.
const (
	NotTried   Result = iota
	Unanswered        // it was tried, and shows nothing
	Proved
	Refuted
	NeedsLogin
	// OnlyRead says that a quorum has confirmed reads, and that it would have been unsafe to test a commit.
	OnlyRead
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
	// Users is only tried for members that have the same keys.
	Users   UsersProof `json:",omitzero"`
	Samples []Sample   // one for each member
}

const (
	// commitLimit is the default timeout of etcdctl.
	commitLimit = 5 * time.Second
	// commits is how many are sent through each member, so that its metrics have some syncs.
	commits = 3
	// compareLimit is how long members may take to become comparable. A large database adds to it.
	compareLimit = 15 * time.Second
)

// Scope is how much is tested.
type Scope int

// Each scope includes those before it.
const (
	MetricsOnly Scope = iota
	Commits
	Agreement
)

// Prove tests the nodes of a cluster, which must be voting members. releases are those that any of its members run.
func Prove(ctx context.Context, cluster *lab.Cluster, scope Scope, releases ...string) (report Report) {
	c := *cluster
	c.Spec.Adopt = withoutWrites(c.Spec.Adopt) // otherwise the comparison may write a mark

	before := readMetrics(ctx, &c)
	after := before
	delays := make([]time.Duration, len(c.Nodes))
	switch {
	case scope < Commits:
	case slices.ContainsFunc(releases, breaksOnAlarmList):
		report.Commits = proveReads(ctx, &c)
	default:
		report.Commits = proveCommits(ctx, &c, delays)
		after = readMetrics(ctx, &c)
	}
	for i, m := range c.Nodes {
		report.Samples = append(report.Samples, newSample(m.Name, before[i], after[i], delays[i]))
		c.ExpectData(report.Samples[i].Size)
		if len(after[i]) == 0 && scope >= Commits { // with listen-client-http-urls, the client port has no metrics
			report.Samples[i].Quota = etcd.AskQuota(ctx, &c, m)
		}
	}
	if scope < Agreement || report.Commits.Result == Refuted || report.Commits.Result == Unanswered {
		return report
	}

	report.Agreement = proveAgreement(ctx, &c)
	behind := findBehind(c.Nodes, before, after)
	if behind != "" && report.Commits.Result == Proved && report.Agreement.Result == NeedsLogin {
		report.Agreement = Proof{Refuted, behind}
	}
	if len(c.Nodes) > 1 && report.Commits.Result == Proved && report.Agreement.Result == Proved {
		report.Users = compareUsers(ctx, &c)
	}
	return report
}

// withoutWrites keeps the login.
func withoutWrites(access *lab.Adopt) *lab.Adopt {
	if access == nil {
		return &lab.Adopt{}
	}
	reader := *access
	reader.Confirmed = ""
	return &reader
}

// Glance is what status can afford. It proves nothing, and finds only what is quickly seen.
func Glance(ctx context.Context, c *lab.Cluster, scope Scope) (report Report) {
	switch {
	case scope == MetricsOnly:
		return report
	case etcd.ServesNow(ctx, c) == nil:
	case etcd.LacksLogin(ctx, c, c.Nodes[0]):
		return Report{Commits: Proof{Unanswered, "authentication is enabled, so etcdrill needs a user with the root role: add --user NAME"}}
	default:
		return Report{Commits: Proof{Unanswered, "it gave no answer in time. The members or the way to them may be slow, so try again"}}
	}
	// An existing cluster may be large and in use, and a comparison reads all data and may write a mark.
	if scope < Agreement || !c.Spec.Target().CanDestroy {
		return report
	}

	ctx, cancel := context.WithTimeout(ctx, etcd.CompareTimeout(c, 3*time.Second, len(c.Nodes)))
	defer cancel()
	if hashes, err := etcd.Hashes(ctx, c, c.Nodes...); err == nil && !etcd.Equal(hashes) {
		report.Agreement = refuteHashes(hashes)
	}
	return report
}

func refuteHashes(hashes []etcd.Hash) Proof {
	return Proof{Refuted, "they have different data: " + etcd.Describe(hashes)}
}

func readMetrics(ctx context.Context, c *lab.Cluster) []etcd.Metrics {
	all := make([]etcd.Metrics, len(c.Nodes))
	_ = lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		all[i] = etcd.ReadMetrics(ctx, m)
		return nil
	})
	return all
}

// isSameProcess is false after a restart, and if a balancer has led to two members.
func isSameProcess(before, after etcd.Metrics) bool {
	const started = "process_start_time_seconds"
	return len(before) > 0 && before[started] == after[started]
}

// breaksOnAlarmList tells that a release may not start again if it crashes after the request of etcd.Commit (etcd#14429).
// Every member applies that request, whichever one it was sent to.
func breaksOnAlarmList(release string) bool {
	return versions.Minor(release) == "3.5" && versions.Numbers(release)[2] < 5
}

// proveReads sends a linearizable read through each member, which needs a quorum and writes nothing to the log.
func proveReads(ctx context.Context, c *lab.Cluster) Proof {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(2*commitLimit))
	defer cancel()
	err := lab.Each(c.Nodes, func(_ int, m *lab.Node) error {
		if etcd.LacksLogin(ctx, c, m) {
			return etcd.ErrNeedsLogin
		}
		return lab.Until(ctx, "a read through "+m.Name, func(ctx context.Context) error {
			_, err := etcd.RevisionOf(ctx, c, m, false)
			return err
		})
	})
	switch {
	case errors.Is(err, etcd.ErrNeedsLogin):
		return Proof{Result: NeedsLogin}
	case err != nil:
		return Proof{Unanswered, err.Error()}
	}
	return Proof{OnlyRead, "a quorum confirms reads through " + strings.Join(c.Names()[:len(c.Nodes)], ", ")}
}

// proveCommits fills delays, see Sample.Delay.
func proveCommits(ctx context.Context, c *lab.Cluster, delays []time.Duration) Proof {
	proofs := make([]Proof, len(c.Nodes))
	_ = lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		proofs[i], delays[i] = commitThrough(ctx, c, m)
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
func commitThrough(ctx context.Context, c *lab.Cluster, m *lab.Node) (Proof, time.Duration) {
	limit := c.Spec.Long(commitLimit)
	quickest := limit
	failed := false
	for range commits {
		limited, cancel := context.WithTimeout(ctx, limit)
		delay, err := etcd.Commit(limited, c, m)
		cancel()
		switch {
		case err == nil:
			quickest = min(quickest, delay)
		case errors.Is(err, etcd.ErrNeedsLogin):
			return Proof{Result: NeedsLogin}, timeHealth(ctx, m, limit)
		case failed:
			return explainFailure(ctx, c, m, err), 0
		default:
			failed = true
		}
	}
	return Proof{Result: Proved}, quickest
}

// timeHealth measures the delay without a login: /health asks the leader, and /version doesn't.
func timeHealth(ctx context.Context, m *lab.Node, limit time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	measure := func(path string) time.Duration {
		began := time.Now()
		_, _, _ = m.EtcdProcess().Get(ctx, path)
		return time.Since(began)
	}
	return min(measure("/health")-measure("/version"), measure("/health")-measure("/version"))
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
	hashes, err := etcd.Hashes(ctx, c, c.Nodes...)
	switch {
	case err != nil:
		return Proof{Unanswered, err.Error()}
	case !etcd.Equal(hashes):
		return refuteHashes(hashes)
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
		ids := survey.ListIDs(list.Members)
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
