package apps_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdrill/etcdrill/drivers/apps"
	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/kubeapi"
	"github.com/etcdrill/etcdrill/lab/steps/check"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
	"github.com/etcdrill/etcdrill/lab/steps/fault/clientfault"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// bench is a lab with applications.
type bench struct {
	*labtest.Lab
	t      *testing.T
	ctx    context.Context
	exits  chan *lab.Failure
	closed bool
}

func start(t *testing.T, l *labtest.Lab, specs map[string]lab.AppSpec) *bench {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	b := &bench{Lab: l, t: t, ctx: ctx, exits: make(chan *lab.Failure, 9)}
	var err error
	l.Apps, err = apps.Start(ctx, lab.AppOptions{Cluster: l.Cluster, Drill: &lab.Drill{Apps: specs}, Journal: l.Journal,
		Logs: t.TempDir(), Exited: func(_ string, f *lab.Failure) {
			b.exits <- f
		}})
	b.must(err)
	t.Cleanup(func() {
		if cancel(); !b.closed {
			b.must(b.close())
		}
	})
	for name := range specs {
		b.must(l.Apps.Find(name).Service.Start(ctx))
	}
	return b
}

func up(t *testing.T, change func(*lab.Spec)) *labtest.Lab {
	testenv.SkipIfQuick(t)
	t.Parallel()
	return labtest.Up(t, 1, 0, change)
}

func (b *bench) close() error {
	b.closed = true
	return b.Apps.Close()
}

func (b *bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) until(what string, holds func() bool) {
	b.t.Helper()
	b.must(lab.Until(b.ctx, what, func(context.Context) error { return map[bool]error{false: errors.New("not yet")}[holds()] }))
}

// try verifies that a fault is not active before it is injected, is then, and can be healed twice.
func (b *bench) try(f lab.Fault, during func()) {
	b.t.Helper()
	f, err := fault.Aim(f, b.Apps)
	b.must(err)
	is := func(want lab.EffectState) func() bool {
		return func() bool { effect, err := f.Verify(b.ctx, b.Env); return err == nil && effect.State == want }
	}
	if is(lab.Active)() {
		b.t.Fatalf("%T is active before it is injected", f)
	}
	b.must(f.Inject(b.ctx, b.Env))
	b.until("the effect", is(lab.Active))
	during()
	b.must(errors.Join(f.Heal(b.ctx, b.Env), f.Heal(b.ctx, b.Env)))
	b.until("the healing", is(lab.Healed))
}

func named(name string) lab.Selector { return lab.Selector{Text: name, Names: []string{name}} }

// connect makes a client that discovers the members, and checks that it stays on its route.
func (b *bench) connect(name string, plain bool) *clientv3.Client {
	env, err := b.Apps.Connect(name, plain)
	b.must(err)
	var secure *tls.Config
	if env["ETCDCTL_CACERT"] != "" {
		secure, err = pki.ClientTLS(filepath.Dir(env["ETCDCTL_CACERT"]))
		b.must(err)
	}
	own := strings.Split(env["ETCDCTL_ENDPOINTS"], ",")
	cli, err := clientv3.New(clientv3.Config{Endpoints: own, TLS: secure, Logger: zap.NewNop()})
	b.must(err)
	b.t.Cleanup(func() { _ = cli.Close() })
	if b.must(cli.Sync(b.ctx)); !slices.Equal(cli.Endpoints(), own) {
		b.t.Fatalf("%s has discovered %v, want %v", name, cli.Endpoints(), own)
	}
	return cli
}

func (b *bench) isCutOff(cli *clientv3.Client) {
	ctx, cancel := context.WithTimeout(b.ctx, 200*time.Millisecond)
	defer cancel()
	if _, err := cli.Get(ctx, "color"); err == nil {
		b.t.Error("a request has passed the fault")
	}
}

//test:needs labs
func TestFaultsHitOneClient(t *testing.T) {
	b := start(t, up(t, nil), nil)
	web, other := b.connect("web", false), b.connect("other", true)
	alone := func() {
		b.isCutOff(web)
		_, err := other.Put(b.ctx, "color", "blue")
		b.must(err)
	}
	clients := clientfault.Clients{Member: named("web")}
	b.try(&fault.Cut{Member: named("web"), Shape: "isolate"}, alone)
	b.try(&fault.Slow{Member: named("web"), Delay: time.Second}, alone)
	b.try(&clientfault.Silence{Clients: clients}, alone)

	watch := web.Watch(b.ctx, "color", clientv3.WithCreatedNotify())
	<-watch
	b.try(&clientfault.Compaction{Clients: clients, Key: "color", Value: "green"}, func() {})
	if r := <-watch; r.CompactRevision == 0 {
		t.Errorf("the watch got %v in time, want a compaction", r)
	}
	b.FirstFault = time.Now()
	if err := (&check.Traffic{}).Holds(b.ctx, b.Env); lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), "web on color") {
		t.Errorf("its traffic: %v", err)
	}

	var unchanged *lab.UnchangedError
	if err := (&clientfault.RevokeLease{Clients: clients}).Inject(b.ctx, b.Env); !errors.As(err, &unchanged) {
		t.Errorf("without a lease: %v", err)
	}
	_, err := web.Grant(b.ctx, 600)
	kept, kerr := other.Grant(b.ctx, 600)
	b.must(errors.Join(err, kerr))
	b.try(&clientfault.RevokeLease{Clients: clients}, func() {
		if left, err := other.Leases(b.ctx); err != nil || len(left.Leases) != 1 || left.Leases[0].ID != kept.ID {
			t.Errorf("leases: %v, %v", left, err)
		}
	})
	b.try(&clientfault.Rewind{By: 100, Key: "color", Value: "red"}, func() { b.Has(t, "color", "green") })
}

//test:needs labs
func TestGatewayAndLogin(t *testing.T) {
	b := start(t, up(t, nil), map[string]lab.AppSpec{"web": {Command: []string{"sleep", "600"}, Plain: true, Login: true}})
	env, err := b.Apps.Connect("web", true)
	b.must(err)
	post := func(path, token, body string) string {
		req, err := http.NewRequestWithContext(b.ctx, http.MethodPost, env["ETCDCTL_ENDPOINTS"]+"/v3/"+path, strings.NewReader(body))
		b.must(err)
		if token != "" {
			req.Header.Set("Authorization", token)
		}
		resp, err := http.DefaultClient.Do(req)
		b.must(err)
		answer, err := io.ReadAll(resp.Body)
		b.must(errors.Join(err, resp.Body.Close()))
		return string(answer)
	}
	if got := post("kv/range", "", `{"key":"YQ=="}`); !strings.Contains(got, "user name is empty") {
		t.Errorf("without a login: %s", got)
	}
	_, token, _ := strings.Cut(post("auth/authenticate", "", `{"name":"web","password":"`+env["ETCDCTL_PASSWORD"]+`"}`), `"token":"`)
	token, _, _ = strings.Cut(token, `"`)
	if got := post("cluster/member/list", token, "{}"); !strings.Contains(got, `"clientURLs":["`+env["ETCDCTL_ENDPOINTS"]+`"]`) {
		t.Errorf("the member list leads elsewhere: %s", got)
	}
	b.try(&clientfault.ExpireTokens{Member: named("web")}, func() {
		if got := post("kv/range", token, `{"key":"YQ=="}`); !strings.Contains(got, "invalid auth token") {
			t.Errorf("with the old token: %s", got)
		}
	})
	if out, err := b.Apps.Run(b.ctx, []string{"echo", env["ETCDCTL_PASSWORD"]}); err != nil || string(out.Stdout) != "[redacted]\n" {
		t.Errorf("the password is not redacted: %v", err)
	}
}

//test:needs labs
func TestAPlainClientIsNeverRoot(t *testing.T) {
	b := start(t, up(t, nil), nil)
	web := b.connect("web", true)
	b.must(b.Apps.(lab.LoginGiver).GiveLogin(b.ctx, "web"))
	if _, err := web.Put(b.ctx, "color", "blue"); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("without a token: %v", err)
	}

	env, err := b.Apps.Connect("web", true)
	b.must(err)
	logIn := func() error {
		_, err := web.Authenticate(b.ctx, env["ETCDCTL_USER"], env["ETCDCTL_PASSWORD"])
		return err
	}
	refusal := &clientfault.ExpireTokens{Member: named("web"), Refuse: true}
	b.must(refusal.Inject(b.ctx, b.Env))
	if effect, err := refusal.Verify(b.ctx, b.Env); err != nil || effect.State == lab.Active {
		t.Errorf("before any login: %v, %v", effect, err)
	}
	b.until("a refused login", func() bool { return errors.Is(logIn(), rpctypes.ErrAuthFailed) })
	b.must(refusal.Heal(b.ctx, b.Env))
	b.must(logIn())
}

//test:needs labs
func TestBypassIsAnError(t *testing.T) {
	l := up(t, func(s *lab.Spec) { s.TLS = "off" })
	b := start(t, l, map[string]lab.AppSpec{
		"direct": {Command: []string{"etcdctl", "watch", "color"}, Env: map[string]string{"ETCDCTL_ENDPOINTS": l.Nodes[0].Etcd.ClientURL}},
		"idle":   {Command: []string{"sleep", "600"}},
	})
	b.until("the bypass", func() bool { return b.Apps.Find("direct").Traffic.FindBypass() != nil })
	_, err := b.Apps.Connect("unused", false)
	b.must(err)
	for name, want := range map[string]string{"direct": "bypasses its own endpoints", "idle": "has never connected", "unused": "held up"} {
		cut, err := fault.Aim(&fault.Cut{Member: named(name), Shape: "isolate", Mode: "reject"}, b.Apps)
		b.must(err)
		if err := cut.Inject(b.ctx, b.Env); err != nil && strings.Contains(err.Error(), want) {
			continue
		}
		if effect, err := cut.Verify(b.ctx, b.Env); !strings.Contains(effect.Evidence, want) ||
			(effect.State == lab.Active) != (name == "unused") {
			t.Errorf("%s: %v, %v, want %q", name, effect, err, want)
		}
	}
	b.must(b.Apps.Find("direct").Links.Set(b.ctx, "late", "direct", "m1", lab.Rule{Drop: true})) // as if it had found the member during a cut
	if err := b.close(); err == nil || !strings.Contains(err.Error(), "direct bypasses") ||
		!strings.Contains(err.Error(), "the client unused") {
		t.Errorf("at the end: %v", err)
	}
}

//test:needs labs
func TestProcesses(t *testing.T) {
	pids := filepath.Join(t.TempDir(), "pids")
	b := start(t, up(t, nil), map[string]lab.AppSpec{
		"web":   {Command: []string{"sh", "-c", `(setsid sleep 600 & echo $! >>"$0"); sleep 600 & echo $! >>"$0"; wait`, pids}},
		"short": {Command: []string{"sh", "-c", `echo "$0"; exit 7`, "${app.name}; $(id)"}},
	})
	if got := (<-b.exits).Error(); got != "short ended on its own (exit 7): short; $(id)" {
		t.Errorf("the exit: %s", got)
	}
	var started []string
	for i, f := range []lab.Fault{&fault.Crash{Member: named("web")}, &fault.Stop{Member: named("web")}, &fault.Pause{Member: named("web")}} {
		b.until("its children", func() bool {
			text, _ := os.ReadFile(pids)
			started = strings.Fields(string(text))
			return len(started) == 2*(i+1)
		})
		b.try(f, func() {})
	}
	b.must(b.close())
	for _, text := range started {
		if pid, _ := strconv.Atoi(text); syscall.Kill(pid, 0) == nil {
			t.Errorf("process %d has outlived the run", pid)
		}
	}
	if len(b.exits) > 0 {
		t.Errorf("a fault was taken for an exit: %v", <-b.exits)
	}
}

//test:needs kube
func TestKubeRoute(t *testing.T) {
	labtest.NeedsKube(t)
	b := start(t, up(t, func(s *lab.Spec) { s.Kube.ControlPlanes = 1 }), nil)
	ask := func(name string, limit time.Duration) error {
		env, err := b.Apps.Connect(name, false)
		b.must(err)
		text, err := os.ReadFile(env["KUBECONFIG"])
		b.must(err)
		var config struct{ Contexts []struct{ Name string } }
		b.must(lab.DecodeYAML(text, &config))
		api, err := kubeapi.OpenNamed(env["KUBECONFIG"], config.Contexts[0].Name)
		b.must(err)
		ctx, cancel := context.WithTimeout(b.ctx, limit)
		defer cancel()
		_, err = kube.Request(ctx, api, http.MethodGet, "/api/v1/namespaces/default", "", "")
		return err
	}
	b.must(ask("operator", time.Minute))
	b.try(&fault.Cut{Member: named("operator"), Shape: "isolate"}, func() {
		if b.must(ask("other", time.Minute)); ask("operator", time.Second) == nil {
			t.Error("a request has passed the cut")
		}
	})
	b.must(ask("operator", time.Minute))
}
