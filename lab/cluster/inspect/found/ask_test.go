package found_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// read describes the member of a node, and nothing else that runs on this machine.
func read(t *testing.T, m *lab.Node) []found.Host {
	t.Helper()
	state, err := m.Etcd.State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	h := supervisors.Read(t.Context(), m.Host)
	h.API = nil
	h.Servers = slices.DeleteFunc(h.Servers, func(s *found.Server) bool { return s.PID != state.PID })
	if len(h.Servers) != 1 || h.Servers[0].Problem != "" || h.Servers[0].Data != survey.Present {
		t.Fatalf("expected the member: %+v", h)
	}
	return []found.Host{h}
}

// A server is asked with what there is on its host, whichever certificates it wants.
//
//test:needs labs
func TestAsk(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	for name, c := range map[string]struct {
		tls    string
		change func(s *found.Server)
		want   etcd.Refusal
		why    string
	}{
		"mutual": {"mutual", nil, "", ""},
		"plain":  {"off", nil, "", ""},
		"no certificate to show": {"mutual", func(s *found.Server) {
			s.Settings.Key, s.Settings.All["peer-transport-security/key-file"] = "", ""
		}, etcd.NeedsClient, ""},
		"another certificate": {"mutual", func(s *found.Server) { s.Settings.Cert = s.Settings.All["peer-transport-security/cert-file"] }, etcd.OtherReason, "something else is answering"},
		"no URL":              {"off", func(s *found.Server) { s.Settings.ClientURLs = []string{"unix://x:0"} }, etcd.OtherReason, "doesn't listen on any URL"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := labtest.Up(t, 1, 0, func(s *lab.Spec) { s.TLS = c.tls })
			hosts := read(t, l.Nodes[0])
			s := hosts[0].Servers[0]
			if c.change != nil {
				c.change(s)
			}
			found.Ask(t.Context(), hosts, []lab.Host{l.Nodes[0].Host}, lab.Adopt{})
			a := s.Answer
			if a.Refusal != c.want || !strings.Contains(a.Why, c.why) || c.want == "" && (!a.Status.Up || a.Status.Leader == "") || len(s.Members) != 1 || s.Member == "" {
				t.Errorf("%+v, member %s of %d", s.Answer, s.Member, len(s.Members))
			}
		})
	}
}

// An answer that asks for a user proves that etcd serves. Its members are in its data.
//
//test:needs labs
func TestAskForLogin(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	l := labtest.Up(t, 1, 0, func(s *lab.Spec) { s.TLS = "off" })
	l.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		if _, err := cli.UserAdd(ctx, "root", "secret"); err != nil {
			return err
		}
		if _, err := cli.UserGrantRole(ctx, "root", "root"); err != nil {
			return err
		}
		_, err := cli.AuthEnable(ctx)
		return err
	})
	ctx := testenv.Within(t, time.Minute)
	hosts := read(t, l.Nodes[0])
	found.Ask(ctx, hosts, []lab.Host{l.Nodes[0].Host}, lab.Adopt{})
	s := hosts[0].Servers[0]
	if s.Answer.Refusal != etcd.NeedsLogin || s.Answer.Health != survey.Healthy || len(s.Members) != 1 || s.Member == "" {
		t.Errorf("%+v, member %s of %d", s.Answer, s.Member, len(s.Members))
	}
}

//test:needs labs
func TestMemberThatWasStartedWithoutItsWAL(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	l := labtest.Up(t, 1, 0, nil)
	m := l.Nodes[0]
	hosts := read(t, m)
	found.Ask(t.Context(), hosts, []lab.Host{m.Host}, lab.Adopt{})
	for range 30 {
		l.Put(t, "order", "paid")
	}
	l.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		_, err := cli.Compact(ctx, 30, clientv3.WithCompactPhysical()) // it commits the database
		return err
	})
	hosts[0].ReadDetails(t.Context(), m.Host)
	if hosts[0].Servers[0].NewWAL {
		t.Fatal("writes after its answer were taken for a new WAL")
	}

	err := errors.Join(m.Etcd.Stop(t.Context()), os.RemoveAll(hosts[0].Servers[0].WALDir), m.Etcd.Start(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	testenv.Until(t, time.Minute, "the new WAL to be noticed", func(ctx context.Context) error {
		hosts = read(t, m)
		found.Ask(ctx, hosts, []lab.Host{m.Host}, lab.Adopt{})
		hosts[0].ReadDetails(ctx, m.Host)
		if s := hosts[0].Servers[0]; !s.NewWAL {
			return fmt.Errorf("%+v", s.Answer)
		}
		return nil
	})

	var stopped survey.Record
	testenv.Must(t, m.Etcd.Signal(t.Context(), "KILL"), stopped.ReadFiles(t.Context(), m))
	if stopped.Cause.Kind != cause.WALBehind || stopped.CanStart() {
		t.Errorf("once it has stopped: got %q, want a reason not to start it", stopped.Cause.Kind)
	}
}
