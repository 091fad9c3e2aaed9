package etcd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
)

// transfer are the errors of a move that failed because the other member was behind.
// raft gives up after an election timeout, but etcd waits until the caller's deadline.
var transfer = append([]string{"deadline exceeded", "leader transfer took too long", "no leader endpoint given"}, disturbed...)

// MoveLeader moves leadership to a voting member. It tries again if raft gives up, as
// long as ctx allows. It returns a *lab.Failure if another member leads after etcd
// confirmed the move.
func MoveLeader(ctx context.Context, e *lab.Env, to *lab.Node) error {
	for {
		leader, look, err := WaitForLeader(ctx, e, time.Second+2*e.Spec.Election)
		if err != nil {
			return err
		}
		next, _ := lab.FindStatus(look, to.Name)
		if next.ID == "" {
			return fmt.Errorf("%s is not a member", to.Name)
		}
		if leader == to {
			e.Note(to.Name, "is the leader")
			return nil
		}
		// It must be sent to the leader (FE29).
		limit := time.Second + 2*e.Spec.Election
		err = request(ctx, e, leader, sendMoveLeader(next.ID, limit), "move-leader", next.ID, "--command-timeout="+limit.String())
		if err == nil {
			break
		}
		if !isTransferRefused(err) || lab.Sleep(ctx, 100*time.Millisecond) != nil {
			return err
		}
		e.Note(leader.Name, "the leader did not change in time. Trying again")
	}
	soon, cancel := context.WithTimeout(ctx, time.Second+2*e.Spec.Election)
	defer cancel()
	var got string
	err := lab.Until(soon, to.Name+" to lead", func(ctx context.Context) error {
		if leader, ok := lab.FindLeader(e.Look(ctx)); ok {
			got = leader.Name
		}
		if got != to.Name {
			return fmt.Errorf("%q leads", got)
		}
		return nil
	})
	if err != nil && got != "" {
		return &lab.Failure{What: "leader after a confirmed move", Want: to.Name, Got: got}
	}
	return err
}

func sendMoveLeader(to string, limit time.Duration) sender {
	return func(ctx context.Context, _ pb.KVClient, mt pb.MaintenanceClient) error {
		id, err := strconv.ParseUint(to, 16, 64)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		_, err = mt.MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: id})
		return err
	}
}

// isTransferRefused tells that a move may work at the next try.
func isTransferRefused(err error) bool {
	if exit, ok := errors.AsType[*lab.ExitError](err); ok {
		return printed(exit, transfer...)
	}
	return status.Code(err) == codes.DeadlineExceeded || errors.Is(err, rpctypes.ErrGRPCNotLeader)
}

// WaitForLeader waits until the cluster has a leader, for at most the given time. It
// returns the leader and the last status of all nodes.
func WaitForLeader(ctx context.Context, e *lab.Env, limit time.Duration) (leader *lab.Node, look []lab.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err = lab.Until(ctx, "a leader", func(soon context.Context) error {
		if now := e.Look(soon); look == nil || soon.Err() == nil { // a look cut short shows silent members
			look = now
		}
		found, ok := lab.FindLeader(look)
		if !ok {
			return errors.New("the cluster has no leader")
		}
		leader, err = e.Node(found.Name)
		return err
	})
	return leader, look, err
}
