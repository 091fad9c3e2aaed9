package check

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Quorum asks whether the members can still agree.
type Quorum struct {
	Lost bool `doc:"quorum must be lost"`
}

func (*Quorum) Doc() string { return "Check whether the cluster has quorum" }

// It asks over the hosts, past links that are cut between clients and members.
func (q *Quorum) Holds(ctx context.Context, e *lab.Env) error {
	read := request{what: "linearizable read", way: inside, op: clientv3.OpGet(ProbeKey, clientv3.WithKeysOnly())}
	answers, err := read.ask(ctx, e, lab.Selector{}, q.Lost)
	if err != nil {
		return err
	}
	mayHaveOtherCause := q.Lost || hasAnswer(answers, refused) || !hasAnswer(answers, silent)
	if mayHaveOtherCause && !hasAnswer(answers, accepted) {
		if err := findOtherCause(look(ctx, e), answers); err != nil {
			return fmt.Errorf("could not tell whether quorum is lost: %w", err)
		}
	}
	return compareAnswers(e, read.what, answers, false, q.Lost)
}

// findOtherCause returns why a voter failed a read, if a login, an alarm or a certificate is to blame and not the quorum.
func findOtherCause(now []lab.Status, answers []probe) error {
	for _, p := range answers {
		s, _ := lab.FindStatus(now, p.server)
		switch {
		case s.Role == "learner":
		case p.answer == refused && isQuorumUp(now), p.isRejected():
			return errors.New(p.String())
		case strings.Contains(s.Error, "tls: ") && !hasAnswer(answers, silent):
			return fmt.Errorf("%s: %s", s.Name, s.Error)
		}
	}
	return nil
}

// Writes asks whether clients can write.
type Writes struct {
	lab.Zeros
	Accepted bool         `doc:"a member must accept the write (this is the default)"`
	Refused  bool         `doc:"no member may accept the write, not even after an election; one that times out may still be committed"`
	Through  lab.Selector `zero:"no" doc:"members to ask (default: any)"`
}

func (w *Writes) Valid() error { return refuseBoth(w.Zeros, w.Accepted, w.Refused) }

func (*Writes) Doc() string { return "Write a key: is it accepted or refused?" }

func (*Writes) Impact() lab.Impact { return lab.Reversible }

func (w *Writes) Holds(ctx context.Context, e *lab.Env) error {
	value := e.Owner + " " + time.Now().UTC().Format(time.RFC3339Nano)
	write := request{what: "write", way: outside, op: clientv3.OpPut(ProbeKey, value), retries: true}
	return write.check(ctx, e, w.Through, w.Refused || w.HasZero("accepted"))
}

// Reads asks whether clients can read.
type Reads struct {
	lab.Zeros
	Accepted     bool         `doc:"a member must answer the read (this is the default)"`
	Refused      bool         `doc:"no member may answer the read, not even after an election"`
	Serializable bool         `doc:"the members that are asked answer by themselves, without a quorum"`
	Through      lab.Selector `zero:"no" doc:"members to ask (default: any)"`
}

func (r *Reads) Valid() error { return refuseBoth(r.Zeros, r.Accepted, r.Refused) }

func (*Reads) Doc() string { return "Read a key: is it answered or refused?" }

func (r *Reads) Holds(ctx context.Context, e *lab.Env) error {
	opts := []clientv3.OpOption{clientv3.WithKeysOnly()}
	what := "linearizable read"
	if r.Serializable {
		opts = append(opts, clientv3.WithSerializable())
		what = "serializable read"
	}
	read := request{what: what, way: outside, op: clientv3.OpGet(ProbeKey, opts...), retries: true}
	return read.check(ctx, e, r.Through, r.Refused || r.HasZero("accepted"))
}

// Value asks what a key holds.
type Value struct {
	lab.Zeros
	Key          string       `need:"yes" zero:"no" doc:"key"`
	Is           string       `doc:"value of the key"`
	Absent       bool         `doc:"it must not exist; false: it must exist"`
	Version      int64        `min:"0" doc:"number of times it has been written since it was created; 0 if it doesn't exist"`
	Through      lab.Selector `zero:"no" doc:"members to ask (default: one that responds)"`
	Serializable bool         `doc:"the members that are asked answer by themselves; the result may be stale"`

	// OfCluster says that the key is one of an adopted cluster itself, and not of the drill.
	OfCluster bool `yaml:"-" json:"-"`
}

func (v *Value) Valid() error {
	switch given := v.comparesValue() || v.Version > 0 || v.HasZero("absent"); {
	case given && v.HasZero("version"):
		return lab.KeyErrorf("{version}: 0: expected alone: it means that the key doesn't exist")
	case given && v.Absent:
		return lab.KeyErrorf("{absent}: expected alone")
	case !given && !v.wantsAbsent():
		return lab.KeyErrorf("expected {is}, {version} or {absent}")
	}
	return nil
}

func (v *Value) comparesValue() bool { return v.Is != "" || v.HasZero("is") }

func (v *Value) wantsAbsent() bool { return v.Absent || v.HasZero("version") }

func (*Value) Doc() string { return "Compare the value of a key" }

func (v *Value) NamedKeys() []etcd.NamedKey {
	return []etcd.NamedKey{{Key: v.Key}}
}

// describe says what a key holds, as far as the check compares it. nil stands for a missing key.
func (v *Value) describe(e *lab.Env, kv *mvccpb.KeyValue) string {
	var out []string
	switch {
	case kv == nil:
		return "nothing"
	case v.comparesValue() && string(kv.Value) == v.Is:
		out = append(out, fmt.Sprintf("%q", v.Is))
	case v.comparesValue() || v.wantsAbsent():
		out = append(out, e.Withhold(fmt.Sprintf("%q", kv.Value)))
	case v.Version == 0:
		return "any value"
	}
	if v.Version > 0 {
		out = append(out, fmt.Sprintf("version %d", kv.Version))
	}
	return strings.Join(out, " with ")
}

func (v *Value) describeWanted(e *lab.Env) string {
	if v.wantsAbsent() {
		return "nothing"
	}
	return v.describe(e, &mvccpb.KeyValue{Value: []byte(v.Is), Version: v.Version})
}

func (v *Value) Holds(ctx context.Context, e *lab.Env) error {
	if !v.OfCluster {
		v.Key = e.Key(v.Key)
	}
	nodes, err := etcd.SelectNodes(e.Cluster, v.Through)
	if v.Through.Text == "" {
		if nodes, err = findAnswering(ctx, e); err == nil {
			nodes = nodes[:1]
		}
	}
	if err != nil {
		return err
	}
	var opts []clientv3.OpOption
	if v.Serializable {
		opts = append(opts, clientv3.WithSerializable())
	}
	want := v.describeWanted(e)
	wrong, through := "", []string(nil) // the first other answer, and the members that gave it
	var unclear error
	for _, m := range nodes {
		got := ""
		p := v.ask(ctx, e, m, func(ctx context.Context, cli *clientv3.Client) error {
			r, err := cli.Get(ctx, v.Key, opts...)
			if err != nil {
				return err
			}
			var kv *mvccpb.KeyValue
			if len(r.Kvs) > 0 {
				kv = r.Kvs[0]
			}
			got = v.describe(e, kv)
			e.Observation.MarkRead(r.Header.Revision, kv.GetModRevision())
			return nil
		})
		switch {
		case p.answer != accepted:
			unclear = errors.Join(unclear, fmt.Errorf("could not read %s: %s", v.Key, p))
		case got != want && (wrong == "" || wrong == got):
			wrong, through = got, append(through, p.server)
		}
	}
	if wrong != "" {
		return compareValues(v.Key+" through "+strings.Join(through, ", "), want, wrong)
	}
	return unclear
}

// ask reads through a member. Another one may stand in for it, unless the step names it or wants its own state.
func (v *Value) ask(ctx context.Context, e *lab.Env, m *lab.Node, read sender) probe {
	if v.Through.Text != "" || v.Serializable {
		return askMember(ctx, e, outside, m, read)
	}
	return askCluster(ctx, e, m, read)
}

// Lease checks whether a lease is alive, and its remaining time.
type Lease struct {
	lab.Zeros
	Name    string        `need:"yes" zero:"no" doc:"name of the lease"`
	Alive   string        `oneof:"true false" zero:"no" doc:"whether it exists: true or false"`
	AtLeast time.Duration `yaml:"at-least" doc:"minimum remaining TTL, which etcd rounds down to whole seconds"`
	AtMost  time.Duration `yaml:"at-most" doc:"maximum remaining TTL, which etcd rounds down to whole seconds"`
}

func (l *Lease) Valid() error {
	switch timed := l.AtLeast > 0 || l.hasMaximum(); {
	case l.hasMaximum() && l.AtLeast > l.AtMost:
		return lab.KeyErrorf("{at-least} is more than {at-most}, so the check can't hold")
	case l.Alive == "" && !timed:
		return lab.KeyErrorf("expected {alive}, {at-least} or {at-most}")
	case l.Alive == "false" && timed:
		return lab.KeyErrorf("{alive}: false: expected alone: an expired lease has no time left")
	}
	return nil
}

func (l *Lease) hasMaximum() bool { return l.AtMost > 0 || l.HasZero("at-most") }

func (*Lease) Doc() string { return "Check whether a lease exists, and its remaining TTL" }

// etcd counts whole seconds.
func (l *Lease) Holds(ctx context.Context, e *lab.Env) error {
	nodes, err := findAnswering(ctx, e)
	if err != nil {
		return err
	}
	wantAlive, given := parseYesNo(l.Alive)
	wantAlive = wantAlive || !given
	var left time.Duration
	alive := true
	p := askCluster(ctx, e, nodes[0], func(ctx context.Context, cli *clientv3.Client) error {
		id, err := etcd.FindLease(ctx, e.Cluster, cli, l.Name)
		if errors.Is(err, fs.ErrNotExist) {
			id, err = etcd.RecallLease(e.Cluster, l.Name)
		}
		if err != nil {
			return err
		}
		r, err := cli.TimeToLive(ctx, clientv3.LeaseID(id))
		if err != nil {
			return err
		}
		// An overdue lease has a negative TTL too. It and its keys exist until the leader revokes it.
		alive = r.TTL >= 0 || r.GrantedTTL > 0
		left = time.Duration(r.TTL) * time.Second
		return nil
	})
	if p.answer != accepted {
		return fmt.Errorf("could not look at lease %s: %s", l.Name, p)
	}
	life := map[bool]string{true: "alive", false: "ended"}
	isUndecided := func(limit time.Duration) bool { return left < limit && limit < left+time.Second }
	switch {
	case alive != wantAlive:
		return &lab.Failure{What: "lease " + l.Name, Want: life[wantAlive], Got: life[alive]}
	case alive && (isUndecided(l.AtLeast) || isUndecided(l.AtMost)):
		what := fmt.Sprintf("lease %s has between %s and %s left: etcd counts whole seconds", l.Name, left, left+time.Second)
		return &lab.InconclusiveError{What: what}
	case alive && l.AtLeast > 0 && left < l.AtLeast:
		return &lab.Failure{What: "lease " + l.Name, Want: "at least " + l.AtLeast.String() + " left", Got: left.String()}
	case alive && l.hasMaximum() && left > l.AtMost:
		return &lab.Failure{What: "lease " + l.Name, Want: "at most " + l.AtMost.String() + " left", Got: left.String()}
	}
	return nil
}
