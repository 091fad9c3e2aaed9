package endpoint

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestMain(m *testing.M) { labtest.Main(m) }

//test:needs labs
func TestUnknownCANeedsSkipVerify(t *testing.T) {
	b := labtest.Up(t, 1, 0, nil)
	dir := pki.Dir(b.Cluster)
	access := lab.Adopt{Cert: filepath.Join(dir, "client.crt"), Key: filepath.Join(dir, "client.key")}
	for _, skip := range []bool{false, true} {
		c, err := Open(t.Context(), []string{b.Nodes[0].Etcd.ClientURL}, access, Options{SkipVerify: skip, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.CheckAccess(t.Context()); (err == nil) != skip {
			t.Errorf("SkipVerify %t: %v", skip, err)
		}
		if got := c.Spec.Long(requestLimit); got != time.Minute {
			t.Errorf("a request may take %s, want the minute that was given", got)
		}
	}
}

func TestRefusedEndpointIsNotRepeated(t *testing.T) {
	_, err := parseURLs([]string{"https://root:secret@127.0.0.1:2379"}, false)
	if err == nil || strings.Contains(fmt.Sprint(err), "secret") {
		t.Errorf("got %v, want a refusal without the password", err)
	}
}

func TestProxyIsNoMember(t *testing.T) {
	proxy := survey.NewRecord(survey.Answer{URL: "http://proxy.invalid:2379", Status: lab.Status{Up: true, ID: "1"}})
	c := &Cluster{Cluster: &lab.Cluster{}}
	err := c.chooseList([]*survey.Record{proxy}, []etcd.Membership{{Members: []etcd.Listed{{Name: "its-host"}}}})
	if problem := c.DescribeProblem(proxy.Answer); err != nil || len(c.List.Members) > 0 || !strings.Contains(problem, "gRPC proxy") {
		t.Errorf("got the members %s, %q and %v", c.List, problem, err)
	}
}
