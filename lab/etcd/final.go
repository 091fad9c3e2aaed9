package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdrill/etcdrill/lab"
)

func call(ctx context.Context, c *lab.Cluster, m *lab.Node, do func(context.Context, pb.KVClient, pb.MaintenanceClient) error, how ...grpc.DialOption) error {
	conn, err := connect(c, m, how...)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := do(ctx, pb.NewKVClient(conn), pb.NewMaintenanceClient(conn)); err != nil {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	return nil
}

// Final verifies the cluster at the end of a run: the expected numbers of voting
// members and learners, all answering, one leader, one cluster id, no alarm, and equal
// data. Members may still be catching up, so it waits for that until ctx ends. It
// returns a *lab.Failure for what is wrong, and another error if it could not find
// out. See lab.Parts.Final.
func (o *Observer) Final(ctx context.Context, c *lab.Cluster, end lab.End) error {
	if end.Skip != "" {
		return nil
	}
	if end.Voters == 0 {
		end.Voters = c.Spec.Members
	}
	var seen error // of the last complete look
	err := lab.Until(ctx, "the expected state of the cluster", func(ctx context.Context) error {
		err := o.checkFinal(ctx, c, end)
		// What is cut off by the end of ctx says nothing. Requests notice that end a little earlier.
		if seen == nil || hasTimeLeft(ctx) {
			seen = err
		}
		return err
	})
	var f *lab.Failure
	switch {
	case err == nil:
		return nil
	case errors.As(seen, &f):
		return f
	}
	return fmt.Errorf("waiting for the expected state of the cluster: %w", seen)
}

func (o *Observer) checkFinal(ctx context.Context, c *lab.Cluster, end lab.End) error {
	look := o.Look(ctx, c)
	var up, in []*lab.Node
	var answers []lab.Status
	var cluster string
	var finding *lab.Failure
	find := func(what, want, got string) {
		if finding == nil {
			finding = &lab.Failure{What: what, Want: want, Got: got}
		}
	}
	for i, s := range look {
		if s.Absent {
			continue
		}
		in = append(in, c.Nodes[i])
		if !s.Up {
			continue
		}
		up, answers = append(up, c.Nodes[i]), append(answers, s)
		if cluster == "" {
			cluster = s.Cluster
		}
		if s.Cluster != cluster {
			find("cluster id of "+s.Name, cluster, s.Cluster)
		}
		if len(s.Alarms) > 0 && finding == nil {
			finding = &lab.Failure{What: "alarms of " + s.Name, Want: "none", Got: strings.Join(s.Alarms, ", ")}
			if strings.Contains(finding.Got, pb.AlarmType_CORRUPT.String()) {
				finding.Sign = lab.SignMembersDiffer
			}
		}
	}
	if err := lab.FollowOneLeader(answers); err != nil {
		find("leader", "one that all members follow", err.Error())
	}
	if finding != nil {
		return finding
	}
	if len(up) == 0 {
		return fmt.Errorf("no member answers: %s", firstError(look))
	}
	list, err := Members(ctx, c, false, up...)
	if err != nil {
		return err
	}
	if list.Voters() != end.Voters {
		return &lab.Failure{What: "voting members", Want: fmt.Sprint(end.Voters), Got: fmt.Sprint(list.Voters())}
	}
	if list.Learners() != end.Learners {
		return &lab.Failure{What: "learners", Want: fmt.Sprint(end.Learners), Got: fmt.Sprint(list.Learners())}
	}
	for _, l := range list.Members {
		if !l.Started() {
			return &lab.Failure{What: "member " + l.HexID(), Want: "started", Got: "added and never started"}
		}
	}
	if len(up) < len(in) {
		for i, s := range look {
			if !s.Absent && !s.Up {
				return explainSilence(ctx, c.Nodes[i], s)
			}
		}
	}
	if n := len(list.Members); len(up) != n {
		return fmt.Errorf("%d of %d listed members answer in this lab", len(up), n)
	}
	ctx, cancel := context.WithTimeout(ctx, CompareTimeout(c, placeLimit, len(up)))
	defer cancel()
	hashes, err := Hashes(ctx, c, up...)
	if err != nil {
		return err
	}
	return VerifyEqual(hashes)
}

// explainSilence finds out why a member doesn't answer. It returns a *lab.Failure if
// its process has ended.
func explainSilence(ctx context.Context, m *lab.Node, s lab.Status) error {
	st, err := m.Etcd.State(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("%s does not answer: %s; its process: %w", m.Name, s.Error, err)
	case !st.Running:
		return &lab.Failure{What: "process of " + m.Name, Want: "running", Got: "not running, " + st.Exit}
	case st.Paused:
		return &lab.Failure{What: "process of " + m.Name, Want: "running", Got: "paused"}
	}
	return fmt.Errorf("%s runs and does not answer: %s", m.Name, s.Error)
}

func firstError(look []lab.Status) string {
	for _, s := range look {
		if s.Error != "" && !s.Absent {
			return s.Name + ": " + s.Error
		}
	}
	return "there is none"
}

// hasTimeLeft is false if ctx may have cut a request short. A server can report the deadline before ctx does.
func hasTimeLeft(ctx context.Context) bool {
	end, limited := ctx.Deadline()
	return ctx.Err() == nil && (!limited || time.Until(end) > 100*time.Millisecond)
}
