package check_test

import (
	"crypto/tls"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

func TestACheckThatCannotLookNeverPasses(t *testing.T) {
	runCheckRules(t, func(newLab func(string) *ruleLab) {
		l := newLab("an unknown member")
		for _, step := range []string{"certificate member", "file path=a member", "handshake accepted=true member", "lag max=0 member",
			"listing member", "membership voters", "health member", "process running=true member", "secrets member", "writes through",
			"value key=k absent=true through", "wiretap refused=true member", "api through", "api-value name=a absent=true through",
			"api-secrets through", "api-endpoints member"} {
			l.cannotTell(step+"=m9", "m9")
		}
		l.then("no fault").StatusesBefore = nil
		earlier := []string{"leader same=true", "term same=true", "members cluster=other", "listing member=m1 same=false"}
		for _, step := range earlier {
			l.cannotTell(step, "nothing was broken")
		}
		l.then("all were down before it").StatusesBefore = []lab.Status{{Name: "m1", Term: 2, Cluster: "1"}}
		for _, step := range append(earlier, "listing member=m2 same=false") {
			l.cannotTell(step)
		}
		l.then("all are down").each((*ruleMember).stop).m1.status.Absent = true
		for _, step := range []string{"leader none=true", "term same=true", "members healthy=0", "revision equal=true", "alarms none=true",
			"db-size below=1MiB", "lag member=m2 max=0", "listing member=m2 absent=true", "listing member=m2 refused=true",
			"lease name=a alive=false", "value key=k absent=true", "user name=a may=nothing", "health member=m2", "api-lease", "api-drift",
			"api-nodes member=m2", "api-pods labels=a running=0", "api-readable", "api-endpoints member=m2", "api-secrets unreadable=true"} {
			l.cannotTell(step)
		}
		l.then("the lab lacks it").Held = nil
		for _, step := range []string{"api-nodes", "api-pods labels=a=b running=0 ask=hosts", "certificate member=m1", "probe name=p",
			"watch name=w silent=true", "secrets member=m1 passwords=a", "backup stored=0 store=ftp://x", "snapshot stored=0 store=ftp://x"} {
			l.cannotTell(step)
		}
		l.passes("backup stored=0")
		l.passes("snapshot stored=0")
		l.fails("snapshot snapshot=a stored=1")
		l.fails("backup backup=a stored=1")
		l.rules.Check("a missing backup or snapshot", l.call("backup backup=a")+l.call("snapshot snapshot=a"), "!=> ok")
	})
}

func TestStatusesCountOnlyMembersThatAnswer(t *testing.T) {
	runCheckRules(t, func(newLab func(string) *ruleLab) {
		l := newLab("healthy")
		l.passes("leader changed=false is=m1")
		l.fails("leader same=false")
		l.fails("leader exists=false", "m1 says m1")
		l.fails("term by=1", "at least 3")
		l.passes("revision equal=true at-least=5")
		l.fails("revision at-least=6")
		l.fails("revision equal=false")
		l.sweep("members healthy=3 voters=3 learners=0 listed=3 cluster=same", "Served", "?MemberList", "?Status")
		l.fails("members healthy=0")
		l.fails("members voters=2")
		l.fails("members listed=2")
		l.fails("members cluster=other")
		l.passes("members healthy=3 equal=hash", "!Served")
		l.fails("members healthy=3 differ=hash", "!Served")
		l.sweep("membership voters=m1,m2,m3", "?Status")
		l.passes("listing member=m2 same=true started=true learner=false")
		l.fails("listing member=m2 same=false")
		l.fails("listing member=m2 started=false")
		l.fails("listing member=m2 absent=true")
		l.fails("listing member=m2 refused=true")
		l.fails("alarms none=false")

		l.then("m2 differs").m2.Hash = 9
		l.m2.Keys = []*mvccpb.KeyValue{{Key: []byte("k")}}
		l.m2.status.Revision, l.m2.status.Cluster, l.m2.status.Term = 4, "2", 4
		l.m2.status.Alarms = []string{"NOSPACE", "CORRUPT"}
		l.fails("revision equal=true")
		l.passes("revision equal=false")
		l.fails("members cluster=same", "want 1, got 2")
		l.fails("members equal=hash")
		l.passes("members healthy=3 differ=hash", "alarm CORRUPT, NOSPACE")
		l.passes("alarms is=nospace none=false")
		l.passes("term by=2")
		l.fails("term grew=false")
		l.then("m2 was removed").m2.status.Absent = true
		l.passes("members healthy=2 cluster=same equal=hash")
		l.passes("revision equal=true")
		l.then("the others are down").m1.stop()
		l.m3.stop()
		l.cannotTell("revision equal=true", "only removed")

		l = newLab("m1 was in another cluster before the fault")
		l.StatusesBefore[0].Cluster = "2"
		l.StatusesBefore[0].Absent = true
		l.fails("members cluster=other")

		l = newLab("m3 is down")
		l.m3.stop()
		l.passes("members healthy=2 cluster=same", "!Served")
		l.cannotTell("members equal=hash", "m3 does not answer")
		l.passes("members healthy=2 equal=hash")
		l.passes("revision equal=true")
		l.passes("alarms none=true")
		follower := l.m2.status
		for _, leave := range []func(*lab.Status){
			func(s *lab.Status) { s.Up = false }, func(s *lab.Status) { s.Absent = true }, func(s *lab.Status) { s.Role = "learner" },
			func(s *lab.Status) { s.Term = 3 }, func(s *lab.Status) { s.Leader = "3" },
		} {
			l.m2.status = follower
			leave(&l.m2.status)
			l.then("m2 doesn't vote for m1").fails("leader")
		}
		l.cannotTell("alarms none=true", "the leader m3")
		l.m2.loseLeader()
		l.fails("members healthy=2", "m2 knows no leader; m3 does not answer")
		l.passes("members healthy=1", "!Served")
		l.m2.status = lab.Status{Name: "m2", Up: true, Leader: "1", Role: "learner"}
		l.m2.Refuse(io.EOF)
		l.m2.serve("health", "ok")
		l.m3.status.Absent = true
		l.m1.Members = []*pb.Member{l.m1.Members[0], {ID: 9, IsLearner: true}}
		l.then("one voter and a learner").passes("leader")
		l.passes("members healthy=2")
		l.fails("members learners=0")
		l.fails("membership voters=m1", "learners: 9")
		l.passes("listing member=m3 absent=true")
		l.then("m1 wants a login").m1.Refuse(rpctypes.ErrGRPCUserEmpty)
		for _, step := range []string{"members healthy=1", "members learners=0", "listing member=m3 absent=true"} {
			l.cannotTell(step)
		}
		l.cannotTell("listing member=m1 refused=true", "user name is empty")
		l.then("m1 refuses everybody").m1.Refuse(rpctypes.ErrGRPCCorrupt)
		l.passes("listing member=m1 refused=true", "in 0s")
		l.then("it has another error").m1.Refuse(io.EOF)
		l.cannotTell("listing member=m1 refused=true")
		l.then("it times out").m1.Refuse(grpcstatus.Error(codes.Unknown, "context deadline exceeded"))
		l.cannotTell("listing member=m1 refused=true", "only slow", "in 4s")
		l.then("there is no leader").m1.loseLeader()
		l.passes("listing member=m1 refused=true", "in 4s")
		l.cannotTell("listing member=m1 refused=true serializable=true", "only slow")
		l.then("without a quorum").m3.status.Absent = false
		l.passes("listing member=m1 refused=true", "in 0s")

		l = newLab("1 KiB each").each(func(m *ruleMember) { m.status.DBSize = 1024 })
		l.fails("db-size above=1024")
		l.fails("db-size below=1024")
		l.passes("db-size above=1023")
		l.then("m2 was a spare").StatusesBefore[1] = lab.Status{Name: "m2", Absent: true}
		l.passes("listing member=m2 same=false")
		l.fails("listing member=m2 same=true")
	})
}

func TestProcessesAndFilesAreReadFromTheHost(t *testing.T) {
	runCheckRules(t, func(newLab func(string) *ruleLab) {
		const start = `"msg":"Running: "` + "\n"
		l := newLab("it runs")
		l.m1.process = lab.ServiceState{Running: true, PID: 7}
		l.ID = "sixteen-letters-"
		l.m1.log = start + "old\n" + start + `{"corrupt-check":"new","dir":"/lab/sixteen-letters-","a b":"plain"}`
		l.m1.host.Prints = map[string]string{"ps": "etcd --flag"}
		l.sweep("process member=m1 args=--flag log=new starts=2")
		l.sweep("process member=m1 running=true", "calls: state.")
		for _, wish := range []string{"log=old ever=true", "log=corrupt-check", "log=/lab/six", "log=lai", `log="co`} {
			l.passes("process member=m1 " + wish)
		}
		for _, wish := range []string{"log=old", "log=corrupt", "log=check", "log=letters", "starts=1", "args=--x", "exit=.*", "running=false"} {
			l.fails("process member=m1 " + wish)
		}
		l.then("a value ends like a name").m1.log = start + `{"msg":"a b-c": 1, "cut":"sync`
		l.passes("process member=m1 log=b-")
		l.passes("process member=m1 log=yn")
		l.then("it has ended").m1.process = lab.ServiceState{Exit: "killed"}
		l.passes("process member=m1 exit=kill")
		for _, wish := range []string{"exit=exit", "args=--flag", "running=true"} {
			l.fails("process member=m1 " + wish)
		}
		l.passes("health member=m1", "Served")
		l.m1.serve("livez", "503 not found")
		l.fails("health member=m1 path=livez")
		l.passes("health member=m1 path=livez says=found", "!Served")
		l.fails("health member=m1 status=503")
		l.sweep("file member=m1 path=a")

		l = newLab("no keys")
		l.passes("secrets member=m1")
		l.Nodes[0].Etcd.PKI = "/pki"
		l.then("keys must be there").cannotTell("secrets member=m1")
		l.then("test and grep say no").m2.host.Broken = &lab.ExitError{Code: 1}
		l.cannotTell("secrets member=m2") // For find, that is an error.
		l.passes("file member=m2 path=a there=false")
		l.then("they fail").m2.host.Broken = &lab.ExitError{Code: 2}
		l.cannotTell("secrets member=m2")
		l.cannotTell("file member=m2 path=a there=false")
		l.TLS = &tls.Config{}
		ca, err := pki.New(time.Hour)
		must(l.t, errors.Join(err, ca.Save(pki.Dir(l.Cluster))))
		l.then("all have the same key").each(func(m *ruleMember) {
			m.host.Prints = map[string]string{"PRIVATE KEY": "a.key\nkey.pem\n"}
			m.host.Files = map[string]string{"a.key": "secret", "key.pem": "secret"}
		})
		held := l.Held
		l.then("a kept lab that never had the password").Held = nil
		l.cannotTell("secrets member=m1 passwords=root", "no record that a password named")
		l.then("all have the same key").Held = held
		l.sweep("secrets member=m1 passwords=root")
		l.fails("secrets member=m1,m3", "the same as on m1")
		l.then("a password in a log").m1.host.Prints["-rlaF"] = "etcd.log"
		l.fails("secrets member=m1 passwords=root", "etcd.log")
		l.passes("secrets member=m1")
		l.then("a key for all").m1.host.Prints["-perm"] = "a.key"
		l.fails("secrets member=m1", "others may read")
		l.then("a key in a log").m1.host.Prints["PRIVATE KEY"] = "etcd.log"
		l.fails("secrets member=m1", "in key files alone")
	})
}

func TestKubernetesIsJudgedByItsAnswers(t *testing.T) {
	runCheckRules(t, func(newLab func(string) *ruleLab) {
		const configMap = `{"metadata": {"resourceVersion": "7"}, "data": {"value": "v"}}`
		const ready = `"conditions": [{"type": "Ready", "status": "True"}]`
		l := newLab("m1 works")
		serve := func(scene, page, text string) *ruleLab {
			l.m1.pages[page] = text
			return l.then(scene)
		}
		l.m2.stop()
		l.m3.pages = map[string]string{"etcdrill-probe": "hang"}
		serve("m1 works", "etcdrill-probe", configMap).passes("api", "in 0s", "Served")
		l.fails("api through=m1,m3", "in 2s")
		l.fails("api refused=true", "in 2s")
		l.passes("api refused=true through=m2", "no connection")
		serve("a balancer hangs up", "etcdrill-probe", "close").passes("api refused=true through=m1", "no connection")
		serve("a gateway times out", "etcdrill-probe", "504 late").passes("api refused=true through=m1", "may yet commit", "in 0s")
		l.StatusesBefore[0].Term = 3
		serve("an election", "etcdrill-probe", "500 no leader").passes("api refused=true through=m1", "in 4s")
		l.StatusesBefore[0].Term = 2
		l.then("it goes on").m3.loseLeader()
		l.passes("api refused=true through=m1", "in 4s")
		l.then("there can be none").m3.stop()
		l.passes("api refused=true through=m1", "in 0s")

		serve("a ConfigMap", "a", configMap).sweep("api-value name=a absent=false through=m1")
		serve("a Secret", "secrets", `{"items": [{}]}`).sweep("api-secrets through=m1")
		serve("no key", "secrets", "500 no matching prefix").sweep("api-secrets through=m1 unreadable=true")
		serve("no etcd", "secrets", "500 timed out").cannotTell("api-secrets through=m1 unreadable=true")
		l.Nodes[0].Leased = "192.0.2.7"
		serve("a leased address", "kubernetes", `{"endpoints": [{"addresses": ["192.0.2.7"]}]}`).sweep("api-endpoints member=m1")
		for _, program := range []string{lab.ProgramKubelet, lab.ProgramRuntime, lab.ProgramKeepalived} {
			l.Nodes[0].Others = append(l.Nodes[0].Others, &lab.Process{Node: l.Nodes[0], Name: program})
		}
		serve("a node", "nodes", `{"items": [{"metadata": {"name": "m1"}, "status": {`+ready+`}}]}`).sweep("api-nodes")
		l.cannotTell("api-nodes member=m2 ready=false")
		pods := `{"items": [{"status": {"phase": "Running"}}, {"status": {` + ready + `}}, {"status": {"phase": "Running", ` + ready + `}}]}`
		serve("one Pod works", "pods", pods).sweep("api-pods labels=a running=1 once=true")
		l.fails("api-pods labels=a running=0 on=m1 once=true", "on m1, none being deleted")
		serve("no Pod", "pods", "{}").fails("api-pods labels=a running=1")
		l.Spec.Kube.VirtualIP = "192.0.2.9"
		l.m1.host.Prints = map[string]string{"sh -c": "a RUNNING\n", "ip ": "2: eth0 inet 192.0.2.9/24"}
		l.sweep("api-pods labels=a=b running=1 ask=hosts")
		l.sweep("virtual-ip holder=m1")

		const lease = "kube-controller-manager"
		serve("a lease is renewed", lease, `{"spec": {"holderIdentity": "x_1", "renewTime": "NOW"}}`).sweep("api-lease", "?"+lease)
		l.cannotTell("api-lease holder=m1")
		serve("it is not", lease, "{}").fails("api-lease")
		l.passes("api-lease abandoned=true")
		for _, answer := range []string{"403 no", "hang"} {
			serve("after a second: "+answer, lease, "{}")
			time.AfterFunc(time.Second, func() {
				synctest.Wait()
				l.m1.pagesMu.Lock()
				defer l.m1.pagesMu.Unlock()
				l.m1.pages[lease] = answer
			})
			l.cannotTell("api-lease abandoned=true")
		}
	})
}

func TestArgumentsThatCheckNothingOrContradictAreRefused(t *testing.T) {
	rules := ruletest.Open(t)
	for _, c := range []struct{ step, arguments, valid, invalid string }{
		{"leader", "exists=true exists=false none=true none=false changed=true changed=false same=true same=false is=m1", "", "none=true is=m1"},
		{"term", "grew=true grew=false same=true same=false by=1", "by=1", "same=true by=1"},
		{"writes", "accepted=true accepted=false refused=true refused=false", "", "accepted=false refused=false"},
		{"wiretap", "heard=true heard=false refused=true refused=false", "heard=false", ""},
		{"handshake member=m1", "accepted=true accepted=false refused=true refused=false shows=old with=plain", "shows=old", "with=plain"},
		{"members", "healthy=0 voters=2 learners=0 learners=2 listed=2 listed=3 equal=hash differ=hash", "healthy=0", "learners=2 listed=2"},
		{"listing member=m1", "absent=true refused=true started=true learner=true same=true", "", "refused=true started=true"},
		{"value key=k", "is=v is= absent=true absent=false version=0 version=1", "is=", "absent=false version=0"},
		{"lease name=a", "alive=true alive=false at-least=1s at-most=0s at-most=1s", "at-most=0s", "at-least=1s at-most=0s"},
		{"db-size", "above=1 above=2 below=2", "below=2", "above=2 below=2"},
		{"process member=m1", "running=true running=false exit=a args=a ever=true log=a", "log=a", "exit=a args=a"},
		{"watch name=w", "ends=a silent=true complete=true complete-or-ended=true complete-or-ended=false", "ends=a", "ends=a complete=true"},
		{"backup", "stored=0 stored=-2 backup=a live=true served=true lacks=a before=a", "stored=0", "stored=0 lacks=a"},
		{"snapshot", "stored=0 stored=-2 snapshot=a live=true", "snapshot=a", "stored=-2 snapshot=a"},
		{"api-value name=a", "is=v is= absent=true absent=false", "is=", "is= absent=true"},
		{"api-lease", "abandoned=true holder=m1", "holder=m1", "abandoned=true holder=m1"},
		{"api-pods running=1 labels=a=b", "ask=hosts once=true labels=a!=b labels=a", "labels=a", "ask=hosts labels=a!=b"},
	} {
		valid := ""
		for _, arguments := range combineArguments(strings.Fields(c.arguments)) {
			if _, err := parseRuleStep(c.step + arguments); err == nil {
				valid += "[" + strings.TrimSpace(arguments) + "] "
			}
		}
		rules.Check(c.step, valid, "["+c.valid+"]", "!["+c.invalid+"]")
	}
}

// combineArguments lists all choices of up to three arguments with different keys.
func combineArguments(arguments []string) []string {
	all := []string{""}
	for _, argument := range arguments {
		key, _, _ := strings.Cut(argument, "=")
		for _, chosen := range all {
			if strings.Count(chosen, " ") < 3 && !strings.Contains(chosen, " "+key+"=") {
				all = append(all, chosen+" "+argument)
			}
		}
	}
	return all
}
