package check_test

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/test/bufconn"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd/fakemember"
)

// ruleMember is an etcd, an API server and their host, all in memory.
type ruleMember struct {
	fakemember.Member
	lab.Service
	host    ruletest.Host
	status  lab.Status
	process lab.ServiceState
	log     string
	pagesMu sync.Mutex
	pages   map[string]string // by the last part of their paths. "500 text" is a refusal, and "hang" no answer
}

// ruleLab has three members, of which m1 leads. On the clock of synctest, times in results are exact.
type ruleLab struct {
	*lab.Env
	t          *testing.T
	rules      *ruletest.Book
	scene      string
	m1, m2, m3 *ruleMember
	settle     func()        // waits for what a check has left running
	lookTakes  time.Duration // the last member is down for a look that ends earlier
}

func runCheckRules(t *testing.T, test func(newLab func(scene string) *ruleLab)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // All requests that hang end.
		rules := ruletest.Open(t)
		rules.Mask(`rpc error: code = DeadlineExceeded desc = [^{;\n]*[^{;\n ]`, "context deadline exceeded")
		test(func(scene string) *ruleLab { return newRuleLab(t, rules, scene) })
	})
}

func newRuleLab(t *testing.T, rules *ruletest.Book, scene string) *ruleLab {
	l := &ruleLab{t: t, rules: rules, scene: scene, settle: synctest.Wait}
	l.Env = &lab.Env{Cluster: &lab.Cluster{Dir: t.TempDir()}, Held: &lab.Held{}, Observe: l.observe}
	l.Spec.Election = time.Second
	rules.Mask(regexp.QuoteMeta(l.Dir), "")
	l.m1, l.m2, l.m3 = l.addMember(1), l.addMember(2), l.addMember(3)
	l.m1.status.Role = "leader"
	l.StatusesBefore = l.Look(t.Context())
	return l
}

func (l *ruleLab) addMember(id uint64) *ruleMember {
	name := fmt.Sprint("m", id)
	m := &ruleMember{ID: id, Leader: 1, Revision: 5, pages: map[string]string{"readyz": "ok"}}
	m.status = lab.Status{Name: name, Up: true, ID: fmt.Sprint(id), Cluster: "1", Leader: "1", Role: "follower", Term: 2, Revision: 5}
	for i, listed := range []string{"m1", "m2", "m3"} {
		m.Members = append(m.Members, &pb.Member{ID: uint64(i + 1), Name: listed, PeerURLs: []string{"http://" + listed + ":2380"}})
	}

	connect := m.ServeInMemory(l.t)
	web := bufconn.Listen(4096)
	server := &http.Server{Handler: m}
	go func() { _ = server.Serve(web) }()
	l.t.Cleanup(func() { _ = server.Close() })
	m.host.Connect = func(ctx context.Context, addr string) (net.Conn, error) {
		if strings.HasSuffix(addr, ":2379") {
			return connect(ctx)
		}
		return web.DialContext(ctx)
	}

	url := "http://" + name
	node := &lab.Node{Name: name, Host: &m.host}
	node.Etcd = lab.Etcd{Service: m, ClientURL: url + ":2379", LocalURL: url + ":2379", PeerURL: url + ":2380", HealthURL: url + ":1"}
	node.Others = []*lab.Process{{Node: node, Name: lab.ProgramAPIServer, URLs: []string{url + ":1"}}}
	l.Nodes = append(l.Nodes, node)
	return m
}

func (m *ruleMember) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.pagesMu.Lock()
	page := cmp.Or(m.pages[path.Base(r.URL.Path)], "404 not found")
	m.pagesMu.Unlock()
	if err := m.host.Calls.Add("%s %s", r.Method, path.Base(r.URL.Path)); err != nil {
		page = "403 " + err.Error()
	}
	first, rest, _ := strings.Cut(page, " ")
	switch code, err := strconv.Atoi(first); {
	case page == "hang":
		time.Sleep(time.Minute)
	case page == "close":
		panic(http.ErrAbortHandler)
	case err == nil:
		http.Error(w, fmt.Sprintf(`{"message": %q}`, rest), code)
	default:
		fmt.Fprint(w, strings.ReplaceAll(page, "NOW", time.Now().Format(time.RFC3339Nano)))
	}
}

func (m *ruleMember) State(context.Context) (lab.ServiceState, error) {
	return m.process, m.host.Calls.Add("state")
}

func (m *ruleMember) Log(context.Context, int) ([]byte, error) {
	return []byte(m.log), m.host.Calls.Add("log")
}

func (m *ruleMember) stop() {
	m.host.Connect = nil
	m.status = lab.Status{Name: m.status.Name, ID: m.status.ID, Error: "closed"}
}

func (m *ruleMember) loseLeader() { m.status.Leader, m.status.Role = "", "none" }

// ignoreFor never answers the requests that arrive within a time from now.
func (m *ruleMember) ignoreFor(d time.Duration) {
	end := time.Now().Add(d)
	m.SetAnswer(func(context.Context, any) (any, error) {
		if time.Now().Before(end) {
			time.Sleep(time.Minute)
		}
		return nil, nil
	})
}

func (m *ruleMember) hang() { m.ignoreFor(time.Hour) }

func (m *ruleMember) delay(d time.Duration) {
	m.SetAnswer(func(context.Context, any) (any, error) {
		time.Sleep(d)
		return nil, nil
	})
}

func (l *ruleLab) each(change func(*ruleMember)) *ruleLab {
	for _, m := range []*ruleMember{l.m1, l.m2, l.m3} {
		change(m)
	}
	return l
}

func (l *ruleLab) then(scene string) *ruleLab {
	l.scene = scene
	return l
}

func (l *ruleLab) observe(ctx context.Context, _ *lab.Cluster) []lab.Status {
	all := []lab.Status{l.m1.status, l.m2.status, l.m3.status}
	if l.lookTakes > 0 && lab.Sleep(ctx, l.lookTakes) != nil {
		all[2] = lab.Status{Name: "m3"}
	}
	return all
}

func parseRuleStep(step string) (lab.Check, error) {
	words := strings.Fields(step)
	c := engine.NewCatalog().Check[words[0]]()
	err := labtest.Fill(c, words[1:]...)
	for _, selector := range drill.FindSelectors(c) {
		selector.Names = strings.FieldsFunc(selector.Text, func(r rune) bool { return r == ',' })
	}
	return c, err
}

// call makes a check such as "value key=k is=v" once.
func (l *ruleLab) call(step string) string {
	c, err := parseRuleStep(step)
	must(l.t, err)
	ctx, cancel := context.WithCancel(l.t.Context())
	defer cancel()
	if l.Within > 0 {
		ctx, cancel = context.WithTimeout(ctx, l.Within)
		defer cancel()
	}
	l.Observation = &lab.Observation{}
	start := time.Now()
	err = c.Holds(ctx, l.Env)
	took := time.Since(start)
	l.settle()
	return fmt.Sprintf("=> %s %s in %s", ruletest.Show(err), ruletest.Show(l.Observation), took)
}

func (l *ruleLab) expect(verdict, step string, phrases []string) {
	l.t.Helper()
	l.rules.Check(l.scene+": "+step, l.call(step), append(phrases, "=> "+verdict)...)
}

func (l *ruleLab) passes(step string, phrases ...string)     { l.expect("ok", step, phrases) }
func (l *ruleLab) fails(step string, phrases ...string)      { l.expect("fail", step, phrases) }
func (l *ruleLab) cannotTell(step string, phrases ...string) { l.expect("error", step, phrases) }

// sweep fails each call to m1 of a check that passes otherwise.
func (l *ruleLab) sweep(step string, phrases ...string) {
	l.t.Helper()
	l.rules.Sweep(l.scene+": "+step, func(calls *ruletest.Calls) any {
		l.m1.host.Calls = calls
		l.m1.Answer = func(_ context.Context, request any) (any, error) { return nil, calls.Add("%T", request) }
		return l.call(step)
	}, append(phrases, "=> ok")...)
}
