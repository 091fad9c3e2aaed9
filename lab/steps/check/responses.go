package check

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

// reportResponses makes a client tell Env.OnResponse what its member answers.
func reportResponses(e *lab.Env, m *lab.Node, cli *clientv3.Client) {
	if e.OnResponse != nil {
		cli.KV = reportingKV{KV: cli.KV, client: cli, env: e, member: m.Name}
	}
}

// reportingKV covers the two methods with which checks read and write.
type reportingKV struct {
	clientv3.KV
	client *clientv3.Client
	env    *lab.Env
	member string
}

func (kv reportingKV) Get(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	response, err := kv.Do(ctx, clientv3.OpGet(key, opts...))
	return response.Get(), err
}

func (kv reportingKV) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	response, err := kv.KV.Do(ctx, op)
	wasWithdrawn := err != nil && errors.Is(ctx.Err(), context.Canceled)
	if !wasWithdrawn && (op.IsPut() || op.IsGet()) {
		kv.env.OnResponse(kv.member, describeOp(op), kv.describeResponse(op, response, err))
	}
	return response, err
}

func describeOp(op clientv3.Op) string {
	key := lab.ShowKey(string(op.KeyBytes()))
	switch {
	case op.IsPut():
		return "put " + key
	case op.IsSerializable():
		return "get " + key + " --consistency=s"
	}
	return "get " + key
}

func (kv reportingKV) describeResponse(op clientv3.Op, response clientv3.OpResponse, err error) string {
	switch {
	case hadNoConnection(kv.client, err):
		return "no connection"
	case err != nil:
		return "Error: " + lab.StripInternals(err.Error())
	case op.IsPut():
		return fmt.Sprintf("OK (revision %d)", response.Put().Header.GetRevision())
	}
	got := response.Get()
	switch revision := got.Header.GetRevision(); {
	case op.IsKeysOnly():
		return fmt.Sprintf("OK (revision %d)", revision)
	case len(got.Kvs) == 0:
		return fmt.Sprintf("no such key (revision %d)", revision)
	default:
		return fmt.Sprintf("%.60q (written at revision %d)", got.Kvs[0].Value, got.Kvs[0].ModRevision)
	}
}
