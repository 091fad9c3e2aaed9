package load_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// serveConfigMaps is as much of an API server as a load needs: ConfigMaps in etcd.
func serveConfigMaps(t *testing.T, cli *clientv3.Client) *lab.Node {
	t.Helper()
	type object struct {
		Metadata map[string]string `json:"metadata"`
		Data     map[string]string `json:"data"`
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, found := strings.CutPrefix(r.URL.Path, "/api/v1/namespaces/")
		if !found || r.Method == http.MethodPost { // whether it is ready, and the namespace
			return
		}
		key := "/registry/configmaps/" + strings.Replace(name, "/configmaps/", "/", 1)
		var o object
		if r.Method == http.MethodGet {
			resp, err := cli.Get(r.Context(), key)
			switch {
			case err != nil:
				w.WriteHeader(http.StatusInternalServerError)
				return
			case len(resp.Kvs) == 0:
				w.WriteHeader(http.StatusNotFound)
				return
			}
			json.Unmarshal(resp.Kvs[0].Value, &o)
			o.Metadata["resourceVersion"] = fmt.Sprint(resp.Kvs[0].ModRevision)
		} else {
			json.NewDecoder(r.Body).Decode(&o)
			stored, _ := json.Marshal(o)
			resp, err := cli.Put(r.Context(), key, string(stored))
			if err != nil {
				w.WriteHeader(http.StatusInternalServerError)
				return
			}
			o.Metadata["resourceVersion"] = fmt.Sprint(resp.Header.Revision)
		}
		json.NewEncoder(w).Encode(o)
	}))
	t.Cleanup(s.Close)
	m := &lab.Node{Name: "cp1", Host: testenv.Host{}}
	m.Others = []*lab.Process{{Node: m, Name: lab.ProgramAPIServer, URLs: []string{s.URL}}}
	return m
}

// Clients of Kubernetes use API servers, wherever these run. etcd is probed beside them,
// and what its probes write is neither judged nor an object of Kubernetes.
//
//test:needs labs
func TestKubernetesAndEtcd(t *testing.T) {
	c := up(t, 1, nil)
	c.Others = []*lab.Node{serveConfigMaps(t, labtest.Connect(t, c.Cluster))}
	r := newRecord(t)
	s := spec()
	s.API = true
	l := start(t, c, s, r)
	until(t, "100 acknowledged writes", func() bool { return l.Acked() >= 100 })
	stop(t, l)
	acked := l.Acked()
	ops, events := r.read(t)
	asked := map[int]int{}
	for _, op := range ops {
		member, object := "cp1", true
		switch {
		case op.Kind == lab.OpFinal || op.Kind == lab.OpWatch || op.Kind == lab.OpEvent:
			continue
		case op.Client == lab.ClientEtcdWriteProbe || op.Client == lab.ClientEtcdReadProbe:
			member, object = "m1", false
		}
		if asked[op.Client]++; op.Member != member || strings.HasPrefix(op.Key, "/registry/") != object {
			t.Fatalf("%+v: want it at %s, an object of Kubernetes: %v", op, member, object)
		}
	}
	for _, client := range []int{1, lab.ClientCloser, lab.ClientWriteProbe, lab.ClientReadProbe, lab.ClientEtcdWriteProbe, lab.ClientEtcdReadProbe} {
		if asked[client] == 0 {
			t.Errorf("client %d did nothing", client)
		}
	}
	rep := judge.Report(t.Context(), events, ops)
	if rep.Verdict != lab.Pass || rep.AckedWrites != acked || rep.WriteOutage == nil || rep.EtcdOutage == nil {
		t.Errorf("%s: %s; %d writes, want %d; outages %v and %v", rep.Verdict, rep.Reason, rep.AckedWrites, acked, rep.WriteOutage, rep.EtcdOutage)
	}
}
