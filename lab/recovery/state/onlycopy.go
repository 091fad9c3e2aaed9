package state

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/nextstart"
)

// OnlyCopy is what a member has that the members that stay never had. It is in the plan of an
// operation that gives up the data of this member.
type OnlyCopy struct {
	Member string
	datadir.OnlyCopy
	lacks datadir.OnlyCopy // what the others have that it never had, as far as is known
	Kept  bool             `json:"-"` // it is about data that an operation has kept
}

// String describes it in a sentence without an end.
func (o OnlyCopy) String() string {
	var out []string
	switch {
	case o.Any() && o.Kept:
		out = append(out, fmt.Sprintf("it has %s that the cluster lacks", o.OnlyCopy))
	case o.Any():
		out = append(out, fmt.Sprintf("%s has %s that the other members never had", o.Member, o.OnlyCopy))
	}
	if o.Unknown != "" {
		out = append(out, "etcdrill can't tell what else only "+o.Member+" has: "+o.Unknown)
	}
	if o.lacks.Any() {
		out = append(out, fmt.Sprintf("They have %s that %s never had", o.lacks, o.Member))
	}
	return strings.Join(out, ". ")
}

// FindOnlyCopies finds out what members have that heir never had. It leaves out those of which it
// knows that there is nothing, and those whose host is gone. hashes are of the running members.
func FindOnlyCopies(ctx context.Context, e *lab.Env, given []string, heir string, hashes []etcd.Hash) ([]OnlyCopy, error) {
	hashOf := func(name string) int {
		return slices.IndexFunc(hashes, func(h etcd.Hash) bool { return h.Node.Name == name })
	}
	to, err := e.Node(heir)
	if err != nil {
		return nil, err
	}
	var out []OnlyCopy
	for _, name := range given {
		m, err := e.Node(name)
		if err != nil {
			return nil, err
		}
		only := OnlyCopy{Member: name}
		st, err := AskTwice(ctx, e, m.Etcd.State)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			e.Note(name, "the host can't be reached, so its data can't be inspected: %s", err)
			continue
		case !st.Running || hashOf(name) < 0 || hashOf(heir) < 0:
			only.OnlyCopy, err = datadir.FindStoredHistory(ctx, e.Cluster, m, to)
		case !etcd.Equal([]etcd.Hash{hashes[hashOf(name)], hashes[hashOf(heir)]}):
			only.OnlyCopy, only.lacks, err = datadir.CompareHistories(ctx, e.Cluster, hashes[hashOf(name)], hashes[hashOf(heir)])
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			only.Unknown = err.Error()
		}
		// Without hashes the member is judged by its files, which may not be all that it has.
		mayHaveMore := only.Any() || only.Unknown != ""
		if st.Running && (mayHaveMore || hashOf(name) < 0) {
			if err := nextstart.CheckStops(ctx, e, []*lab.Node{m}); err != nil {
				return nil, err
			}
		}
		if mayHaveMore {
			out = append(out, only)
		}
	}
	return out, nil
}

// hashWithin is how long the data of a running member is compared that leaves the cluster. It may
// leave because it is slow, so it is not waited for as long as for others.
const hashWithin = 10 * time.Second

// CheckOnlyCopies refuses to give up members that have changes which heir never had, unless force
// is set. It returns what is known of them. If nothing can be known, as with a member that was down for
// long, the operation continues, because the data stays on its host.
func CheckOnlyCopies(ctx context.Context, e *lab.Env, was Cluster, given []string, heir string, force bool) ([]OnlyCopy, error) {
	running := slices.DeleteFunc(slices.Clone(was.Members), func(x Member) bool {
		return x.Down || x.Name != heir && !slices.Contains(given, x.Name)
	})
	var hashes []etcd.Hash
	if len(running) > 1 {
		limited, cancel := context.WithTimeout(ctx, e.HashTimeout(hashWithin))
		hashes, _ = CompareData(limited, e, running) // without hashes, findOnlyCopies says that it doesn't know
		cancel()
	}
	only, err := FindOnlyCopies(ctx, e, given, heir, hashes)
	if err != nil {
		return nil, err
	}
	for _, o := range only {
		if o.Any() && !force {
			return nil, lab.Failf("the members have different histories. %s. If you can do without that, `force` continues, and the old data of %s stays on its host. %s", o, o.Member, KeepInstead(o.Member))
		}
		e.Note(o.Member, "%s", o)
	}
	return only, nil
}

// KeepInstead says how to continue with the data of a member instead of that of the others.
func KeepInstead(name string) string {
	return fmt.Sprintf("To continue with the data of %s instead, stop the other members, and use `recover-quorum` with `member: %s`", name, name)
}

// DescribeEnd says why the process of a member does not run.
func DescribeEnd(ctx context.Context, m *lab.Node) string {
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return fmt.Sprintf("the host of %s can't be reached (%s)", m.Name, err)
	}
	if st.Running {
		return m.Name + " runs, but does not answer"
	}
	if c := cause.Ask(ctx, m, st); c.IsFound() {
		return fmt.Sprintf("%s is not running: %s", m.Name, c)
	}
	return fmt.Sprintf("%s is not running (%s)", m.Name, st.Exit)
}

// ExplainEnded adds to an error which members have ended, and why. A member that finds other
// entries in its log than the leader ends at once, and the leader may end too.
func ExplainEnded(ctx context.Context, e *lab.Env, err error) error {
	var ended []string
	for _, m := range e.Nodes {
		if st, serr := m.Etcd.State(ctx); serr == nil && !st.Running && st.Exit != "" {
			ended = append(ended, DescribeEnd(ctx, m))
		}
	}
	if len(ended) == 0 {
		return err
	}
	return fmt.Errorf("%s. Start it. If it exits again, `recover-quorum` compares the data of all members (%w)", strings.Join(ended, ". "), err)
}

// DescribeUnread is what a plan gives up if it replaces the cluster without having read some members.
func DescribeUnread(members []string) string {
	return "an unknown number of writes on " + strings.Join(members, ", ") + ", whose data was not read"
}
