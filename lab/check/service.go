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
	nodes := listMembers(e.Cluster, look(ctx, e))
	if len(nodes) == 0 {
		return fmt.Errorf("could not look: the lab has no members")
	}
	ctx, stop := allowSilence(ctx, q.Lost)
	defer stop()
	return compareAnswers(e, "linearizable read", askAll(ctx, e, inside, nodes, readLinearizable), false, q.Lost)
}

// Writes asks whether clients can write.
type Writes struct {
	Accepted bool         `doc:"a member must accept the write (this is the default)"`
	Refused  bool         `doc:"no member may accept the write"`
	Through  lab.Selector `doc:"members to ask (default: any)"`
}

func (w *Writes) Valid() error { return refuseBoth(w.Accepted, w.Refused) }

func (*Writes) Doc() string { return "Write a key: is it accepted or refused?" }

func (*Writes) Impact() lab.Impact { return lab.Reversible }

func (w *Writes) Holds(ctx context.Context, e *lab.Env) error {
	value := e.Owner + " " + time.Now().UTC().Format(time.RFC3339Nano)
	return checkService(ctx, e, "write", w.Through, w.Refused, func(ctx context.Context, cli *clientv3.Client) error {
		_, err := cli.Put(ctx, ProbeKey, value)
		return err
	})
}

// Reads asks whether clients can read.
type Reads struct {
	Accepted     bool         `doc:"a member must answer the read (this is the default)"`
	Refused      bool         `doc:"no member may answer the read"`
	Serializable bool         `doc:"ask each member directly, without a quorum"`
	Through      lab.Selector `doc:"members to ask (default: any)"`
}

func (r *Reads) Valid() error { return refuseBoth(r.Accepted, r.Refused) }

func (*Reads) Doc() string { return "Read a key: is it answered or refused?" }

func (r *Reads) Holds(ctx context.Context, e *lab.Env) error {
	opts := []clientv3.OpOption{clientv3.WithKeysOnly()}
	what := "linearizable read"
	if r.Serializable {
		opts = append(opts, clientv3.WithSerializable())
		what = "serializable read"
	}
	return checkService(ctx, e, what, r.Through, r.Refused, func(ctx context.Context, cli *clientv3.Client) error {
		_, err := cli.Get(ctx, ProbeKey, opts...)
		return err
	})
}

// Value asks what a key holds.
type Value struct {
	Key          string       `need:"yes" doc:"key"`
	Is           string       `doc:"value of the key"`
	Absent       bool         `doc:"it must not exist"`
	Version      int64        `min:"1" doc:"number of times it has been written since it was created"`
	Through      lab.Selector `doc:"members to ask (default: one that responds)"`
	Serializable bool         `doc:"read from each member alone; the result may be stale"`

	// OfCluster says that the key is one of an adopted cluster itself, and not of the drill.
	OfCluster bool `yaml:"-" json:"-"`
}

func (v *Value) Valid() error {
	switch given := v.Is != "" || v.Version > 0; {
	case given && v.Absent:
		return lab.KeyErrorf("{absent}: expected alone")
	case !given && !v.Absent:
		return lab.KeyErrorf("expected {is}, {version} or {absent}")
	}
	return nil
}

func (*Value) Doc() string { return "Compare the value of a key" }

func (v *Value) NamedKeys() []etcd.NamedKey {
	return []etcd.NamedKey{{Key: v.Key}}
}

// describe says what a key holds, as far as the check compares it. nil stands for a missing key.
func (v *Value) describe(kv *mvccpb.KeyValue) string {
	var out []string
	switch {
	case kv == nil:
		return "nothing"
	case v.Is != "" || v.Absent:
		out = append(out, fmt.Sprintf("%q", kv.Value))
	}
	if v.Version > 0 {
		out = append(out, fmt.Sprintf("version %d", kv.Version))
	}
	return strings.Join(out, " with ")
}

func (v *Value) Holds(ctx context.Context, e *lab.Env) error {
	if !v.OfCluster {
		v.Key = e.Key(v.Key)
	}
	nodes, err := etcd.SelectNodes(e.Cluster, v.Through)
	if v.Through.Text == "" {
		if nodes, err = etcd.ListAnswering(e.Cluster, look(ctx, e)); err == nil {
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
	want := "nothing"
	if !v.Absent {
		want = v.describe(&mvccpb.KeyValue{Value: []byte(v.Is), Version: v.Version})
	}
	wrong, through := "", []string(nil) // the first other answer, and the members that gave it
	var unclear error
	for _, m := range nodes {
		got := ""
		p := askMember(ctx, e, outside, m, func(ctx context.Context, cli *clientv3.Client) error {
			r, err := cli.Get(ctx, v.Key, opts...)
			if err == nil && len(r.Kvs) > 0 {
				got = v.describe(r.Kvs[0])
			} else if err == nil {
				got = v.describe(nil)
			}
			return err
		})
		switch {
		case p.answer != accepted:
			unclear = errors.Join(unclear, fmt.Errorf("could not read %s through %s", v.Key, p))
		case got != want && (wrong == "" || wrong == got):
			wrong, through = got, append(through, m.Name)
		}
	}
	if wrong != "" {
		return compareValues(v.Key+" through "+strings.Join(through, ", "), want, wrong)
	}
	return unclear
}

// Lease checks whether a lease is alive, and its remaining time.
type Lease struct {
	Name    string        `need:"yes" doc:"name of the lease"`
	Alive   string        `oneof:"true false" doc:"whether it exists: true or false"`
	AtLeast time.Duration `yaml:"at-least" doc:"minimum remaining TTL"`
	AtMost  time.Duration `yaml:"at-most" doc:"maximum remaining TTL"`
}

func (l *Lease) Valid() error {
	switch timed := l.AtLeast > 0 || l.AtMost > 0; {
	case l.Alive == "" && !timed:
		return lab.KeyErrorf("expected {alive}, {at-least} or {at-most}")
	case l.Alive == "false" && timed:
		return lab.KeyErrorf("{alive}: false: expected alone: an expired lease has no time left")
	}
	return nil
}

func (*Lease) Doc() string { return "Check whether a lease exists, and its remaining TTL" }

// etcd counts whole seconds.
func (l *Lease) Holds(ctx context.Context, e *lab.Env) error {
	nodes, err := etcd.ListAnswering(e.Cluster, look(ctx, e))
	if err != nil {
		return err
	}
	wantAlive, given := parseYesNo(l.Alive)
	wantAlive = wantAlive || !given
	var left time.Duration
	alive := true
	p := askMember(ctx, e, outside, nodes[0], func(ctx context.Context, cli *clientv3.Client) error {
		id, err := etcd.FindLease(ctx, e.Cluster, cli, l.Name)
		if errors.Is(err, fs.ErrNotExist) {
			alive = false
			return nil
		}
		if err != nil {
			return err
		}
		r, err := cli.TimeToLive(ctx, clientv3.LeaseID(id))
		if err != nil {
			return err
		}
		alive, left = r.TTL >= 0, time.Duration(r.TTL)*time.Second
		return nil
	})
	if p.answer != accepted {
		return fmt.Errorf("could not look at lease %s: %s", l.Name, p)
	}
	life := map[bool]string{true: "alive", false: "ended"}
	switch {
	case alive != wantAlive:
		return &lab.Failure{What: "lease " + l.Name, Want: life[wantAlive], Got: life[alive]}
	case alive && l.AtLeast > 0 && left < l.AtLeast:
		return &lab.Failure{What: "lease " + l.Name, Want: "at least " + l.AtLeast.String() + " left", Got: left.String()}
	case alive && l.AtMost > 0 && left > l.AtMost:
		return &lab.Failure{What: "lease " + l.Name, Want: "at most " + l.AtMost.String() + " left", Got: left.String()}
	}
	return nil
}
