package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// The answer of a check must not depend on where its limit (`within`) falls. So:
//
//   - If a request must be accepted, silence until the limit is a no.
//   - If it must be refused, silence proves that only after the full patience. So the request
//     gets that time, even if the limit ends before.
//   - It can't be told if no host can be reached, or if etcdrill is interrupted.

// An answer classifies the result of one request.
type answer int

const (
	accepted    answer = iota
	refused            // The server said no, so the request has no effect.
	unreachable        // It got no answer, and there is no connection to the member.
	silent             // It timed out or was interrupted, and may still take effect.
	unclear            // It failed in another way.
)

// classify classifies the result of a request.
func classify(ctx context.Context, err error) answer {
	switch {
	case err == nil:
		return accepted
	case errors.Is(ctx.Err(), context.Canceled):
		return unclear // etcdrill was interrupted
	case errors.Is(err, context.DeadlineExceeded), isInterrupted(err):
		return silent
	}
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		if known.Code() == codes.Unknown {
			return unclear
		}
		return refused
	}
	switch status.Code(err) {
	case codes.DeadlineExceeded:
		return silent
	case codes.Unavailable, codes.FailedPrecondition, codes.ResourceExhausted, codes.PermissionDenied,
		codes.Unauthenticated, codes.InvalidArgument, codes.OutOfRange, codes.DataLoss:
		return refused
	}
	return unclear
}

// isInterrupted tells whether a request met an election, etcd's own timeout or a broken connection.
func isInterrupted(err error) bool {
	code := status.Code(err)
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		code = known.Code()
	}
	if code == codes.Unknown {
		// If etcd notices our deadline before we do, it sends that error as text.
		return strings.Contains(err.Error(), context.DeadlineExceeded.Error())
	}
	return code == codes.Unavailable && !strings.Contains(err.Error(), rpctypes.ErrorDesc(rpctypes.ErrGRPCNotSupportedForLearner))
}

// patience is the time limit for one request. It is long enough for an election without a split vote.
func patience(e *lab.Env) time.Duration { return max(time.Second, 2*e.Spec.Election) }

// shortest is the time that a request gets even if the limit of its check is over: etcdrill
// may have needed that time itself, to find the members. The engine then says how late the answer was.
const shortest = 200 * time.Millisecond

// limitRequest returns the context of one request. It ends after the limit, or with the
// deadline of ctx if that comes first.
func limitRequest(ctx context.Context, e *lab.Env, limit time.Duration) (context.Context, context.CancelFunc) {
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, max(time.Until(end), e.Spec.Long(shortest)))
	}
	free, stop := withoutDeadline(ctx)
	bound, cancel := context.WithTimeout(free, limit)
	return bound, func() { cancel(); stop() }
}

// withoutDeadline returns a context that ends if ctx is canceled, but not with its deadline.
func withoutDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	free, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})
	return free, func() { stop(); cancel() }
}

// allowSilence returns the context of requests that must be refused: silence proves that only
// after the full patience. It counts from its beginning.
func allowSilence(ctx context.Context, e *lab.Env, refused bool) (context.Context, context.CancelFunc) {
	if !refused {
		return ctx, func() {}
	}
	if !isOverdue(ctx) {
		e.Observation.MarkInTime()
	}
	return withoutDeadline(ctx)
}

// A probe is one request to one member, or to another server.
type probe struct {
	server string // its name
	answer answer
	err    error
	ended  time.Time
}

func (p probe) String() string {
	switch {
	case p.answer == accepted:
		return p.server + " answered"
	case errors.Is(p.err, context.DeadlineExceeded), status.Code(p.err) == codes.DeadlineExceeded:
		return p.server + " gave no answer within the deadline"
	}
	return fmt.Sprintf("%s: %s", p.server, p.err)
}

// A way to a member.
type way func(c *lab.Cluster, m *lab.Node) (*clientv3.Client, error)

// outside connects as a client does, over the links of the lab.
func outside(c *lab.Cluster, m *lab.Node) (*clientv3.Client, error) { return etcd.Client(c, m) }

// inside connects from the member's own host, so that cut links don't matter.
func inside(c *lab.Cluster, m *lab.Node) (*clientv3.Client, error) { return etcd.Local(c, m) }

// A sender sends one request.
type sender func(ctx context.Context, cli *clientv3.Client) error

// askMember sends a request to one member.
func askMember(ctx context.Context, e *lab.Env, to way, m *lab.Node, do sender) probe {
	bound, cancel := limitRequest(ctx, e, patience(e))
	defer cancel()
	return askUntilDeadline(bound, e, to, m, do)
}

// askUntilDeadline is askMember without a time limit of its own.
func askUntilDeadline(ctx context.Context, e *lab.Env, to way, m *lab.Node, do sender) probe {
	p := probe{server: m.Name}
	cli, err := to(e.Cluster, m)
	if err != nil {
		p.answer, p.err = unclear, err
		return p
	}
	defer cli.Close()
	reportResponses(e, m, cli)
	p.err = do(ctx, cli)
	p.answer, p.ended = classify(ctx, p.err), time.Now()
	if p.answer == silent && hadNoConnection(cli, p.err) {
		p.answer = unreachable
		p.err = cmp.Or(findRejection(ctx, cli), p.err)
	}
	return p
}

// hadNoConnection tells whether a request has failed for lack of a connection. An error of etcd proves that there was one,
// whatever the state of the connection says: that may lag behind an answer.
func hadNoConnection(cli *clientv3.Client, err error) bool {
	_, isAnswer := errors.AsType[rpctypes.EtcdError](err)
	return err != nil && !isAnswer && cli.ActiveConnection().GetState() != connectivity.Ready
}

// askAll sends a request to several members at once.
func askAll(ctx context.Context, e *lab.Env, to way, nodes []*lab.Node, do func(ctx context.Context, cli *clientv3.Client) error) []probe {
	out := make([]probe, len(nodes))
	lab.Each(nodes, func(i int, m *lab.Node) error {
		out[i] = askMember(ctx, e, to, m, do)
		return nil
	})
	return verifyReached(ctx, e, out)
}

// verifyReached makes all answers unclear if no server has answered and no host of the lab can be
// reached. Then nothing is known of the servers. If other hosts can be reached, a silent one is down.
func verifyReached(ctx context.Context, e *lab.Env, answers []probe) []probe {
	for _, p := range answers {
		var byEtcd rpctypes.EtcdError
		var byKubernetes *kube.RefusedError
		if p.answer == accepted || errors.As(p.err, &byEtcd) || errors.As(p.err, &byKubernetes) {
			return answers
		}
	}
	free, stop := withoutDeadline(ctx)
	defer stop()
	bound, cancel := context.WithTimeout(free, e.Spec.Long(lookLimit))
	defer cancel()
	var reached atomic.Bool
	err := lab.Each(e.AllNodes(), func(_ int, m *lab.Node) error {
		_, err := m.Host.Run(bound, lab.Cmd{Dir: "/", Argv: []string{"true"}})
		if err == nil {
			reached.Store(true)
			cancel() // one is enough
		}
		return err
	})
	if reached.Load() {
		return answers
	}
	for i := range answers {
		answers[i].answer, answers[i].err = unclear, fmt.Errorf("no host of the lab can be reached: %w", err)
	}
	return answers
}

// readLinearizable reads what only a quorum can answer.
func readLinearizable(ctx context.Context, cli *clientv3.Client) error {
	_, err := cli.Get(ctx, ProbeKey, clientv3.WithKeysOnly())
	return err
}

// compareAnswers compares what several servers answered with what is wanted: that
// all refuse, that all accept, or that any does.
func compareAnswers(e *lab.Env, what string, answers []probe, all, wantRefused bool) error {
	var yes, no, lost []string
	for _, p := range answers {
		switch p.answer {
		case accepted:
			yes = append(yes, p.String())
		case unclear:
			lost = append(lost, p.String())
		default:
			no = append(no, p.String())
		}
	}
	switch {
	case wantRefused && len(yes) > 0:
		return &lab.Failure{What: what, Want: "refused by all", Got: strings.Join(yes, "; ")}
	case wantRefused && len(lost) > 0:
		return fmt.Errorf("could not tell whether a %s is refused: %s", what, strings.Join(lost, "; "))
	case wantRefused:
		e.Note("", "%s not accepted: %s", what, strings.Join(no, "; "))
		return nil
	case !all && len(yes) > 0, len(yes) == len(answers):
		return nil
	case len(no) > 0 && (all || len(lost) == 0):
		return &lab.Failure{What: what, Want: "accepted", Got: strings.Join(no, "; ")}
	}
	return fmt.Errorf("could not tell whether a %s is accepted: %s", what, strings.Join(lost, "; "))
}
