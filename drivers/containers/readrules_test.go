package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

// describeSeen reads the member again.
func (p *rulePlatform) describeSeen() string {
	h := p.site.Seen(p.t.Context())[0]
	text := ruletest.Show(found.Host{Problem: h.Problem, Notes: h.Notes})
	for _, s := range h.Servers {
		record := s.Record
		record.Free, record.Size = 0, 0 // They are those of this machine's disk.
		text += " " + ruletest.Show(s.Process(), record, s.NextStart, "restarts:", !s.Restriction().NoRestart,
			"aside:", supervisor.NewVolume(s, found.Command{}).AsideDir)
	}
	return text
}

func TestAMemberThatCannotBeReachedIsUnknown(t *testing.T) {
	p, rules := newRulePlatform(t)
	p.write("ca", "")
	identify := func(calls *ruletest.Calls) any {
		p.record(calls)
		if err := p.reopen(lab.Adopt{CA: p.dir + "/ca"}).Identify(t.Context()); err != nil {
			return err
		}
		must(t, p.site.Identify(t.Context()))
		return p.describeSeen()
	}
	rules.Sweep("the first command", func(calls *ruletest.Calls) any {
		p.installed = ""
		return identify(calls)
	}, "List; Inspect; Uname; Install; Copy; State.")
	p.refuse("Install", io.EOF)
	p.setVariable("ETCD_ROOT_PASSWORD=hush")
	rules.Check("the next one uploads nothing", identify(nil), "{} running")
	rules.Check("it has the container's password", p.site.Bare().Spec.Adopt.Password, "hush")
	rules.Check("which may be wrong", p.site.explainLogin(linux.ErrWrongPassword).Error()[:30], "root password")
	rules.Check("other errors stay", p.site.explainLogin(io.EOF), "EOF")
	must(t, p.reopen(lab.Adopt{User: "me"}).Identify(t.Context()))
	rules.Check("a given user wins", p.site.Bare().Spec.Adopt.User, "me")
	rules.Check("and needs no reset", p.site.explainLogin(linux.ErrWrongPassword), "!reset")

	p.inspection.Problem = "it is pending"
	rules.Check("a Pod without a tool", identify(nil), "{Problem:it is pending}")
	rules.Check("nothing waits for it", p.site.members[0].Connect(t.Context()), "it is pending")
	rules.Check("it is no empty cluster", ruletest.Show(p.site.Read(t.Context())), "etcd-0: it is pending")
	p.refuse("Inspect", &supervisor.ToolImageError{Image: "x"})
	rules.Check("an image that is of no use", identify(nil), "error: can't use the image")
	rules.Check("a certificate without a key", p.reopen(lab.Adopt{Cert: "/c"}).Identify(t.Context()), "expected both")
	rules.Check("files that are no pair", p.reopen(lab.Adopt{Cert: p.dir + "/ca", Key: p.dir + "/ca"}).Identify(t.Context()), "--cert, --key")
	p.machines = []lab.Platform{{OS: "linux", Arch: runtime.GOARCH}}
	p.reopen(lab.Adopt{}).options.Binary = p.dir + "/missing"
	rules.Check("no container is added without a binary", p.site.Identify(t.Context()), "/missing")
}

func TestAMemberIsReadFromItsPortAndItsVolume(t *testing.T) {
	p, rules := newRulePlatform(t)
	p.inspection.VolumeCreated = time.Unix(1, 0)
	must(t, p.site.Identify(t.Context()))
	m := p.site.members[0]
	readOrigin := func() string {
		o, err := m.readOrigin(t.Context())
		return ruletest.Show("founder", o.isFounder, "joined", !o.joined.IsZero(), err)
	}
	rules.Check("it runs", p.describeSeen(), "{} running", "Data:present", "!Volatile", "restarts: true aside: /volume")
	rules.Check("it has founded its cluster", readOrigin(), "founder true joined false")
	p.write("volume/data/new_member_envs", "")
	rules.Check("its script has added it", readOrigin(), "founder false joined true")
	p.write("volume/data/member_id", "a\n")
	rules.Check("its marker fits", p.describeSeen(), "!Notes")
	for _, script := range []string{"echo missing", "length=$1", "echo founder"} {
		p.write("refused", script)
		rules.Check("a script fails: "+script, p.describeSeen(), "{Problem:", "!running")
	}
	p.write("refused", "")
	p.write("volume/data/member_id", "b")
	rules.Check("its marker is another's", p.describeSeen(), "ID of another member", "write a into")
	p.write("volume/data/member_id", "")
	p.setState(supervisor.ContainerState{Retries: true})
	rules.Check("its marker is empty", p.describeSeen(), "is empty", "in a restart loop", "etcdrill recover")
	p.setState(supervisor.ContainerState{Held: true})
	p.inspection.Command.Argv = []string{"etcd"}
	rules.Check("only a script reads markers", p.describeSeen()+readOrigin(), "{} stopped", "joined false")

	p.inspection.Command.Argv = []string{"/run.sh"}
	p.setState(supervisor.ContainerState{Running: true})
	p.remove("volume/data/member")
	rules.Check("its files were deleted", p.describeSeen(), "its files were deleted", "!Notes")
	p.inspection.Command.Mounts = []found.Mount{{Host: p.dir + "/volume/data", Inside: "/bitnami/etcd/data"}}
	p.setVariable("ETCD_CERT_FILE=" + p.dir + "/in-image")
	rules.Check("its volume is its data directory", p.describeSeen(), "restarts: true aside: /volume/data")
	p.setVariable("ETCD_DATA_DIR=" + p.dir + "/layer")
	rules.Check("its data is on no volume", p.describeSeen(), "is on no volume", "restarts: false", "!Data:")
	confirmed := lab.Spec{Adopt: &lab.Adopt{Name: "a", Confirmed: "a"}}
	rules.Check("no drill may stop it", ruletest.Show((&Driver{Site: p.site}).Up(t.Context(), "", confirmed)), "would destroy it")
	p.peerPort.Close()
	rules.Check("only its script runs", p.describeSeen(), "in a restart loop")
	rules.Check("that is no process", ruletest.Show(watcher{m}.State(t.Context())), "Restarts:Pod", "!Running")
	rules.Check("a closed port answers no peer", m.answersPeers(t.Context()), "false")
}

func TestAMemberIsDialledAtItsOwnPorts(t *testing.T) {
	p, rules := newRulePlatform(t)
	p.setVariable("ETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:99999") // Nobody can dial that.
	must(t, p.site.Identify(t.Context()))
	m := p.site.members[0]
	listens := func(addr string) string {
		is, err := lab.IsListening(t.Context(), m, addr)
		return fmt.Sprintf("listens %t, known %t", is, err == nil)
	}
	rules.Check("its advertised address", listens("127.0.0.1:99999"), "listens true")
	rules.Check("another one", listens("127.0.0.1:88888"), "known false")
	m.last.server.Settings.PeerURLs = []string{"http://127.0.0.1:77777"}
	rules.Check("an error while it runs", listens("127.0.0.1:99999"), "known false")
	p.underLock(func() { p.state.Running = false })
	rules.Check("a stopped container has no ports", listens("127.0.0.1:99999"), "listens false, known true")
	p.refuse("State", io.EOF)
	rules.Check("unless that is unknown", listens("127.0.0.1:99999"), "known false")

	run := func(argv ...string) string {
		return ruletest.Show(onVolume{member: m, dir: p.dir}.Run(t.Context(), lab.Cmd{Argv: argv}))
	}
	rules.Check("a command that works", run("true"), "{}")
	rules.Check("one that fails", run("false"), "exit 1")
	rules.Check("the platform says why none can run", run(), "EOF")

	for _, local := range []string{"http://127.0.0.1:1", "https://127.0.0.1:1", "http://192.0.2.1:1"} {
		node := &lab.Node{Etcd: lab.Etcd{PeerURL: "http://own:2", LocalURL: local, HealthURL: local}}
		node.Etcd.Started = map[string]string{"advertise-client-urls": "http://own:1,http://service:1"}
		chooseURLs(&node.Etcd)
		rules.Check("clients avoid a shared Service", []string{node.Etcd.ClientURL, node.Etcd.LocalURL, node.Etcd.HealthURL}, "[http://own:1")
	}
}

func TestAForwardUsesOnlyCertificatesForClients(t *testing.T) {
	p, rules := newRulePlatform(t)
	ca, err := pki.New(time.Hour)
	must(t, err)
	files := map[string][]byte{"/pod/ca": ca.CA(), "/pod/password": []byte("hush\n")}
	requests := map[string]pki.Request{"/pod/server": {Name: "server", Server: true}, "/pod/peer": {Name: "peer", Client: true}}
	for name, request := range requests {
		pair, err := ca.Sign(request)
		must(t, err)
		files[name] = slices.Concat(pair.Cert, pair.Key)
	}
	m := supervisor.Forwarded{Name: "etcd-0", ReadFile: func(_ context.Context, file string) ([]byte, error) {
		if files[file] == nil {
			return nil, fs.ErrPermission
		}
		return files[file], nil
	}}
	choose := func(typed lab.Adopt, flags string) string {
		m.Command.Argv = strings.Fields("etcd --listen-client-urls=https://0.0.0.0:1 --cert-file=/pod/server --key-file=/pod/server " + flags)
		config, err := newClientTLS(t.Context(), typed, []clientPort{findClientPort(t.Context(), m)})
		if config == nil {
			return ruletest.Show("plain", err)
		}
		return fmt.Sprintf("%d pairs, verifies %t", len(config.Certificates), config.VerifyConnection != nil)
	}
	p.write("local", string(files["/pod/peer"]))
	rules.Check("no TLS", choose(lab.Adopt{}, "--listen-client-urls=http://0.0.0.0:1"), "plain")
	rules.Check("that of a server", choose(lab.Adopt{}, "--client-cert-auth"), "only for servers")
	rules.Check("that of a peer", choose(lab.Adopt{}, "--client-cert-auth --peer-cert-file=/pod/peer --peer-key-file=/pod/peer"), "1 pairs")
	rules.Check("given files", choose(lab.Adopt{CA: "/pod/ca", Cert: p.dir + "/local", Key: "/pod/peer"}, ""), "1 pairs, verifies true")
	rules.Check("no key", choose(lab.Adopt{Cert: "/pod/peer"}, ""), "expected both")
	rules.Check("a missing key", choose(lab.Adopt{Cert: "/pod/peer", Key: "/pod/x"}, ""), "has no /pod/x")
	rules.Check("a missing certificate", choose(lab.Adopt{Cert: "/pod/x", Key: "/pod/peer"}, ""), "has no /pod/x")
	rules.Check("a missing CA", choose(lab.Adopt{CA: "/pod/x"}, ""), "has no /pod/x")
	rules.Check("a wrong CA", choose(lab.Adopt{CA: "/pod/password"}, ""), "no PEM")

	var access lab.Adopt
	m.Command = found.Command{Argv: []string{"etcd"}, Env: []string{"ETCD_ROOT_PASSWORD_FILE=/pod/password"}}
	must(t, findLogin(t.Context(), &access, []clientPort{{Forwarded: m}}))
	rules.Check("a password in a file", access, "{User:root Password:hush}")

	connect := p.etcd.ServeInMemory(t)
	m.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return connect(ctx) }
	m.Command.Env = nil
	forward := func() string {
		p.forwarded = []supervisor.Forwarded{m, {Name: "etcd-1", State: "held"}}
		all, err := p.site.Forward(t.Context())
		if err != nil {
			return ruletest.Show(err)
		}
		first := all.Find("etcd-0")
		return ruletest.Show(first.URL, "up", first.Up, first.Error, "tools", all.HasTools)
	}
	m.Unread = errors.New("no Secret")
	rules.Check("it answers", forward(), "up true  tools true")
	p.etcd.Refuse(io.EOF)
	rules.Check("it doesn't", forward(), "are guessed: no Secret")
	p.etcd.Refuse(rpctypes.ErrGRPCUserEmpty)
	rules.Check("its password can't be read", forward(), "out of reach: no Secret")
	m.Unread = nil
	rules.Check("it has none", forward(), "Give --user", "!out of reach")
	p.site.options.Access.Cert = "/pod/peer"
	p.machines = []lab.Platform{{OS: "linux", Arch: "s390x"}, {OS: "linux", Arch: runtime.GOARCH}}
	rules.Check("wrong flags", forward(), "expected both")
	rules.Check("a missing binary is said early", p.said, "etcdrill-linux-s390x", "!"+runtime.GOARCH)
	p.refuse("Forward", io.EOF)
	rules.Check("an error is not an empty set", forward(), "error: EOF")
}
