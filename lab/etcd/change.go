package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Changes of the membership are verified with the member list, never with an exit code.
// etcd may make a change although the command failed (FE25). So all functions here can be
// called again after an error.

// Current returns the voting members that answer, the leader first, and the member
// list. If there is no quorum, it is the list that one member knows.
func Current(ctx context.Context, e *lab.Env) (up []*lab.Node, list Membership, err error) {
	if up, err = FindAnswering(ctx, e); err != nil {
		return nil, list, err
	}
	quick, cancel := context.WithTimeout(ctx, e.Spec.Long(2*answer))
	defer cancel()
	if list, err = Members(quick, e.Cluster, false, up[0]); err == nil {
		return up, list, nil
	}
	list, err = Members(ctx, e.Cluster, true, up...)
	return up, list, err
}

// Find is Current for a node that must be in the member list.
func Find(ctx context.Context, e *lab.Env, m *lab.Node) (up []*lab.Node, list Membership, listed Listed, err error) {
	if up, list, err = Current(ctx, e); err != nil {
		return nil, list, listed, err
	}
	listed, ok := list.Of(m)
	if !ok {
		err = fmt.Errorf("%s is not in the member list: %s", m.Name, list)
	}
	return up, list, listed, err
}

func (l Membership) String() string {
	var out []string
	for _, m := range l.Members {
		s := m.Name
		if s == "" {
			s = "unstarted " + strings.Join(m.PeerURLs, ",")
		}
		if m.Learner {
			s += " (learner)"
		}
		out = append(out, s)
	}
	return strings.Join(out, ", ")
}

// AddMember adds a node to the member list, unless it is there already. It returns an
// error if the node has the other role, for example voting member instead of learner.
func AddMember(ctx context.Context, e *lab.Env, m *lab.Node, url string, learner bool) error {
	up, list, err := Current(ctx, e)
	if err != nil {
		return err
	}
	listed, there := list.Of(m)
	switch {
	case there && listed.Started() && listed.Learner == learner:
		e.Note(m.Name, "is already a member (%s): nothing to add", listed.HexID())
		return nil
	case there && listed.Started():
		return lab.Errorf("%s is already a member (%s). Promote or remove it (`%s`, `%s`)",
			m.Name, listed.HexID(), lab.StepCommand("do", "member-promote"), lab.StepCommand("do", "member-remove"))
	case there && listed.Learner == learner:
		e.Note(m.Name, "was added before (%s) and never started: nothing to add", listed.HexID())
		return nil
	}
	args := []string{"member", "add", m.Name, "--peer-urls=" + url}
	if learner {
		args = append(args, "--learner")
	}
	// etcd adds a member only if the larger cluster has a quorum without it (FE21).
	enough := lab.Quorum(list.Voters() + 1)
	cause := retryWhileUnhealthy(ctx, e, up[0], "", enough, args...)
	var exit *lab.ExitError
	if errors.As(cause, &exit) && printed(exit, "etcdserver: member not found") {
		// etcd makes the id from the URLs and the present second (FE1). If the same
		// member was added and removed within this second, its id can't be used again.
		e.Note(m.Name, "was added and removed in the same second. Trying again in the next one")
		if lab.Sleep(ctx, time.Second) == nil {
			cause = retryWhileUnhealthy(ctx, e, up[0], "", enough, args...)
		}
	}
	return confirmChange(ctx, e, up[0], cause, func(l Membership) bool {
		return slices.ContainsFunc(l.Members, func(x Listed) bool {
			return !x.Started() && slices.Equal(x.PeerURLs, []string{url}) && x.Learner == learner
		})
	})
}

// Joiner is the service of a member that doesn't read its configuration file, see lab.Restriction.CanRejoin.
type Joiner interface {
	// PrepareJoin makes the next start of a stopped member without data that of a member with these IDs. It may be repeated.
	PrepareJoin(ctx context.Context, cluster, member uint64) error
}

// PreviewJoin says which of its owner's files a member's join would edit, or refuses if that can't be done.
func PreviewJoin(ctx context.Context, m *lab.Node) ([]string, error) {
	if !m.IsFound() {
		return nil, nil
	}
	// The real member list is known only when it joins. This one differs from that of any file.
	members := map[string]string{m.MemberName(): m.Etcd.PeerURL, "etcdrill-preview": m.Etcd.PeerURL}
	s := settings.Found(m)
	s.SetJoin(settings.Join{Cluster: members, State: settings.StateExisting, Token: s.Token()})
	return settings.Preview(ctx, m, s, true)
}

func prepareJoin(ctx context.Context, e *lab.Env, m *lab.Node, join settings.Join, cluster, member uint64) error {
	if !m.HasFixedConfig() {
		spec := e.Spec
		spec.Peers = "lab" // the other members must reach it
		if err := settings.Write(ctx, m, settings.New(spec, m, join)); err != nil {
			return err
		}
	}
	if joiner, is := m.Etcd.Service.(Joiner); is {
		return joiner.PrepareJoin(ctx, cluster, member)
	}
	e.Note(m.Name, "write the configuration (%s)", join.Describe())
	return nil
}

// JoinMember starts a member that was added, and waits until it answers with its new
// id. It writes the configuration if the member has never started.
func JoinMember(ctx context.Context, e *lab.Env, m *lab.Node) error {
	up, list, listed, err := Find(ctx, e, m)
	if err != nil {
		return err
	}
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return err
	}
	if !listed.Started() && !st.Running {
		join := settings.Join{Cluster: list.Initial(), State: settings.StateExisting, Token: token(ctx, up[0])}
		err = prepareJoin(ctx, e, m, join, list.Cluster, listed.ID)
	}
	if err != nil {
		return err
	}
	if err := Start(ctx, e, m); err != nil {
		return err
	}
	err = WaitWhileRunning(ctx, m.EtcdProcess(), m.Name+" to join", func(ctx context.Context) error {
		l, err := Members(ctx, e.Cluster, true, up...)
		if err != nil {
			return err
		}
		if x, ok := l.ByID(listed.ID); !ok || !x.Started() {
			return fmt.Errorf("the member list does not show it as started: %s", l)
		}
		for _, s := range e.Look(ctx) {
			if s.Name == m.Name && !s.Up {
				return fmt.Errorf("it does not answer: %s", s.Error)
			} else if s.Name == m.Name && s.ID != listed.HexID() {
				return fmt.Errorf("it answers as %s, and was added as %s", s.ID, listed.HexID())
			}
		}
		return nil
	})
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) { // it runs, and its log says what it waits for
		short, cancel := context.WithTimeout(context.WithoutCancel(ctx), e.Spec.Long(5*answer))
		defer cancel()
		return WithCause(short, m.Etcd, err)
	}
	return err
}

// token reads the cluster token from a running member. A member that joins doesn't
// need it, but then all configurations are the same.
func token(ctx context.Context, m *lab.Node) string {
	if s, err := settings.Read(ctx, m); err == nil {
		if t, ok := s.Get("initial-cluster-token").(string); ok {
			return t
		}
	}
	return settings.NewToken()
}

// A learner must be close to the leader this many times in a row, at this interval.
const (
	lagSamples = 4
	lagEvery   = 50 * time.Millisecond
)

// PromoteMember makes a learner a voting member, once it is at most lag raft entries
// behind the leader. etcd itself allows a promotion at 90 % of the leader's index,
// which can be far behind (FE24). It returns a *lab.Failure if the learner has not
// caught up when ctx ends.
func PromoteMember(ctx context.Context, e *lab.Env, m *lab.Node, lag int) error {
	return PromoteChecked(ctx, e, m, lag, func(context.Context) error { return nil })
}

// PromoteChecked is PromoteMember with a last check of the learner, once it has caught up.
func PromoteChecked(ctx context.Context, e *lab.Env, m *lab.Node, lag int, check func(context.Context) error) error {
	up, list, listed, err := Find(ctx, e, m)
	if err != nil {
		return err
	}
	if !listed.Learner {
		e.Note(m.Name, "is already a voting member: nothing to do")
		return waitUntilVoter(ctx, e, m)
	}
	if err := near(ctx, e, m, lag); err != nil {
		return err
	}
	if err := check(ctx); err != nil {
		return err
	}
	cause := retryWhileUnhealthy(ctx, e, up[0], "", lab.Quorum(list.Voters()), "member", "promote", listed.HexID())
	if err := promoted(ctx, e, up[0], listed.ID, cause); err != nil {
		return err
	}
	return waitUntilVoter(ctx, e, m)
}

// waitUntilVoter waits until a member has applied its own promotion. The leader applies it earlier,
// and in between the member refuses requests as a learner does. One that is down refuses nothing.
func waitUntilVoter(ctx context.Context, e *lab.Env, m *lab.Node) error {
	return lab.Until(ctx, m.Name+" to apply its promotion", func(ctx context.Context) error {
		if slices.ContainsFunc(e.Look(ctx), func(s lab.Status) bool { return s.Name == m.Name && s.Up && s.Role == "learner" }) {
			return errors.New("it still answers as a learner")
		}
		return nil
	})
}

// PromoteNow asks etcd to promote a member without any check.
func PromoteNow(ctx context.Context, e *lab.Env, m *lab.Node) error {
	up, _, listed, err := Find(ctx, e, m)
	if err != nil {
		return err
	}
	if _, err := Tool(ctx, e, up[0], "etcdctl", "member", "promote", listed.HexID()); err != nil {
		return err
	}
	return promoted(ctx, e, up[0], listed.ID, nil)
}

func promoted(ctx context.Context, e *lab.Env, via *lab.Node, id uint64, cause error) error {
	return confirmChange(ctx, e, via, cause, func(l Membership) bool {
		x, ok := l.ByID(id)
		return ok && !x.Learner
	})
}

// near waits until a learner is close to the leader and stays there.
func near(ctx context.Context, e *lab.Env, m *lab.Node, lag int) error {
	times, last := 0, 0
	tick := time.NewTicker(lagEvery)
	defer tick.Stop()
	err := WaitWhileRunning(ctx, m.EtcdProcess(), fmt.Sprintf("%s to be at most %d entries behind", m.Name, lag), func(ctx context.Context) error {
		for {
			behind, err := Lag(e.Look(ctx), m.Name)
			if err != nil {
				times = 0
				return err
			}
			last = behind
			if behind > lag {
				times = 0
				return fmt.Errorf("it is %d behind", behind)
			}
			if times++; times == lagSamples {
				e.Note(m.Name, "has caught up with the leader (%d entries behind)", behind)
				return nil
			}
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-tick.C:
			}
		}
	})
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) && last > lag {
		return lab.Failf("%s is not promoted, because it is still %d entries behind the leader (limit %d)", m.Name, last, lag)
	}
	return err
}

// RemoveMember removes the member with this id, or that of the node if id is 0. It
// does nothing if there is no such member. It never needs the node's host.
func RemoveMember(ctx context.Context, e *lab.Env, m *lab.Node, id uint64) error {
	up, list, err := Current(ctx, e)
	if err != nil {
		return err
	}
	listed, ok := list.Of(m)
	if id != 0 {
		listed, ok = list.ByID(id)
	}
	if !ok {
		e.Note(m.Name, "is not a member: nothing to remove")
		return nil
	}
	// Send it to another member: the removed one stops, perhaps before it answers.
	up = putLast(up, func(n *lab.Node) bool { return n == m })
	cause := retryWhileUnhealthy(ctx, e, up[0], m.Name, lab.Quorum(max(1, list.Voters()-1)), "member", "remove", listed.HexID())
	return confirmChange(ctx, e, up[0], cause, func(l Membership) bool {
		_, still := l.ByID(listed.ID)
		return !still
	})
}

// UpdateMember changes the peer URL of a member, which keeps its id.
func UpdateMember(ctx context.Context, e *lab.Env, m *lab.Node, url string) error {
	up, _, listed, err := Find(ctx, e, m)
	if err != nil {
		return err
	}
	_, cause := Tool(ctx, e, up[0], "etcdctl", "member", "update", listed.HexID(), "--peer-urls="+url)
	return confirmChange(ctx, e, up[0], cause, func(l Membership) bool {
		x, ok := l.ByID(listed.ID)
		return ok && slices.Equal(x.PeerURLs, []string{url})
	})
}

// unhealthy is etcd's answer if a change of the members could cost the quorum
// (--strict-reconfig-check).
const unhealthy = "etcdserver: unhealthy cluster"

// window is the time after which etcd counts a connected member as healthy (FE21,
// FE22), and a little more for the connection.
const window = 5*time.Second + 1500*time.Millisecond

// disturbed are answers of etcd that don't tell whether it has made the change.
var disturbed = []string{"etcdserver: request timed out", "etcdserver: leader changed", "etcdserver: no leader", "etcdserver: not leader"}

// retryWhileUnhealthy runs a membership command, and repeats it while etcd may only be
// waiting.
//
// After each change, etcd refuses the next one until all voting members have been
// connected for five seconds. Other members may be down too. So the command is
// repeated only if enough voting members answer, not counting except.
//
// It is also repeated if its result is unknown. That is safe, because the second of
// two equal commands changes nothing (FE25), and the caller verifies the member list.
func retryWhileUnhealthy(ctx context.Context, e *lab.Env, m *lab.Node, except string, enough int, args ...string) error {
	deadline := time.Now().Add(window)
	told := false
	for {
		_, err := Tool(ctx, e, m, "etcdctl", args...)
		var exit *lab.ExitError
		if err == nil || !errors.As(err, &exit) {
			return err
		}
		if printed(exit, disturbed...) {
			e.Note(m.Name, "etcd did not confirm the change in time. Trying again")
			if lab.Sleep(ctx, 500*time.Millisecond) != nil {
				return err
			}
			continue
		}
		if !printed(exit, unhealthy) || time.Now().After(deadline) {
			return err
		}
		n := 0
		for _, s := range e.Look(ctx) {
			if s.Up && (s.Role == "leader" || s.Role == "follower") && s.Name != except {
				n++
			}
		}
		if n < enough {
			return err
		}
		if !told {
			e.Note(m.Name, "etcd refuses changes until all members have been connected for 5s. Trying again until then")
			told = true
		}
		if lab.Sleep(ctx, 500*time.Millisecond) != nil {
			return err
		}
	}
}

// printed tells whether a tool that refused has printed one of the texts.
func printed(exit *lab.ExitError, texts ...string) bool {
	return slices.ContainsFunc(texts, func(t string) bool { return strings.Contains(exit.Text(), t) })
}

// confirmChange reads the member list to find out whether a command had an effect.
// cause is the error of the command; done checks the list.
func confirmChange(ctx context.Context, e *lab.Env, m *lab.Node, cause error, done func(l Membership) bool) error {
	var l Membership
	soon, cancel := context.WithTimeout(ctx, e.Spec.Long(5*answer))
	defer cancel()
	err := lab.Until(soon, "the member list", func(ctx context.Context) (err error) {
		l, err = Members(ctx, e.Cluster, true, m)
		return err
	})
	switch {
	case err == nil && done(l):
		if cause != nil {
			e.Note(m.Name, "the command failed, but etcd made the change (%s)", cause)
		}
		return nil
	case cause != nil:
		return cause
	case err != nil:
		return fmt.Errorf("can't verify the change in the member list: %w", err)
	}
	return lab.Failf("etcd confirmed the change, but the member list of %s does not have it: %s", m.Name, l)
}
