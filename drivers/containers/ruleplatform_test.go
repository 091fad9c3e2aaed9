package containers

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/fakemember"
)

// rulePlatform is a platform with one container, and that container. Its tool container is a child of the test, its volume
// is a temporary directory, and its etcd is a fakemember.
type rulePlatform struct {
	*fakeContainer
	t         *testing.T
	dir       string
	site      *Site
	etcd      fakemember.Member
	peerPort  *httptest.Server
	forwarded []supervisor.Forwarded
	machines  []lab.Platform
	installed string
	said      []string // under mu
}

// toolShell stands in for sh in the tool container. It keeps ToolDir in the test's directory, and fails for the scripts
// that contain the text of the file "refused".
const toolShell = `#!/bin/sh
dir=${0%/bin/sh}
read -r refused <"$dir/refused"
case $* in *"${refused:-nothing is refused}"*) echo refused >&2; exit 1 ;; esac
for word; do
	shift
	case $word in ` + supervisor.ToolDir + ` | ` + supervisor.ToolDir + `/*) word=$dir$word ;; esac
	set -- "$@" "$word"
done
exec /bin/sh "$@"
`

func newRulePlatform(t *testing.T) (*rulePlatform, *ruletest.Book) {
	testenv.NeedsLinux(t, "tool containers do")
	p := &rulePlatform{fakeContainer: newFakeContainer("etcd-0"), t: t, dir: t.TempDir(), peerPort: httptest.NewServer(nil)}
	t.Cleanup(p.peerPort.Close)
	clientPort, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	clientURL := "http://" + clientPort.Addr().String()
	p.etcd = fakemember.Member{ID: 0xa, Leader: 0xa, Revision: 5}
	p.etcd.Members = []*pb.Member{{ID: 0xa, Name: "etcd-0", PeerURLs: []string{p.peerPort.URL}, ClientURLs: []string{clientURL}}}
	p.etcd.Serve(t, clientPort)

	p.inspection = supervisor.Inspection{Address: "127.0.0.1", ReleaseCommand: "release by hand", Manager: &found.Manager{}}
	p.inspection.Supervision.Title = "Pod"
	p.inspection.Command = found.Command{
		Argv:   []string{"/run.sh"},
		Mounts: []found.Mount{{Host: p.dir + "/volume", Inside: "/bitnami/etcd"}},
		Env: []string{"ETCD_NAME=etcd-0", "ETCD_DATA_DIR=/bitnami/etcd/data", "ETCD_INITIAL_CLUSTER=etcd-0=" + p.peerPort.URL,
			"ETCD_LISTEN_PEER_URLS=" + p.peerPort.URL, "ETCD_INITIAL_ADVERTISE_PEER_URLS=" + p.peerPort.URL,
			"ETCD_LISTEN_CLIENT_URLS=" + clientURL, "ETCD_ADVERTISE_CLIENT_URLS=" + clientURL},
	}
	p.write("bin/sh", toolShell)
	p.write("refused", "")
	p.giveData()
	p.reopen(lab.Adopt{})

	rules := ruletest.Open(t)
	rules.Mask(regexp.QuoteMeta(p.dir), "")
	rules.Mask(`127\.0\.0\.1:\d+`, "ADDRESS")
	rules.Mask(`(?s)(script|sh -c) .*?exit 1`, "script")
	return p, rules
}

// reopen is a new command. Any small program of this machine will do as its binary.
func (p *rulePlatform) reopen(access lab.Adopt) *Site {
	site, err := Find(p.t.Context(), p, Options{Root: p.dir + "/state", Binary: "/bin/sh", Access: access, Say: func(text string) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.said = append(p.said, text)
	}})
	must(p.t, err)
	p.site = site
	return site
}

func (p *rulePlatform) write(file, text string) {
	file = filepath.Join(p.dir, file)
	must(p.t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(p.t, testenv.WriteProgram(file, []byte(text), 0o700))
}

func (p *rulePlatform) read(file string) string {
	return ruletest.Show(os.ReadFile(filepath.Join(p.dir, file)))
}
func (p *rulePlatform) remove(file string) { must(p.t, os.RemoveAll(filepath.Join(p.dir, file))) }

func (p *rulePlatform) giveData() {
	wal, err := datadir.JoiningWAL(fakemember.ClusterID, p.etcd.ID)
	must(p.t, err)
	p.write("volume/data/"+datadir.FirstWAL, string(wal))
	p.write("volume/data/member/snap/db", "")
}

func (p *rulePlatform) setVariable(variable string) {
	p.inspection.Command.Env = append(p.inspection.Command.Env, variable)
}

// outcome adds to a result whether the container is held, and what was said since the last one.
func (p *rulePlatform) outcome(results ...any) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer func() { p.said = nil }()
	return fmt.Sprintf("%s; held %t %s", ruletest.Show(results...), p.state.Held, p.said)
}

// refusing runs a function while one call of the platform, or each script with that text, fails.
func (p *rulePlatform) refusing(call string, run func(context.Context) error) string {
	p.write("refused", call)
	p.refuse(call, lab.Failf("refused"))
	defer p.write("refused", "")
	defer p.underLock(func() { clear(p.refusals) })
	return p.outcome(run(p.t.Context()))
}

func (*rulePlatform) Describe() supervisor.Location {
	return supervisor.Location{Supervisor: "fake", Place: "here", Title: "the set", Flags: []string{"--fake"}}
}

func (*rulePlatform) Close(context.Context) error                   { return nil }
func (p *rulePlatform) Check(context.Context) error                 { return p.note("Check") }
func (p *rulePlatform) ReadMachines(context.Context) []lab.Platform { return p.machines }

func (p *rulePlatform) List(context.Context) ([]supervisor.Replica, error) {
	return []supervisor.Replica{{Name: p.name, Container: p, Tool: p, Faults: p}}, p.note("List")
}

func (p *rulePlatform) Forward(context.Context) ([]supervisor.Forwarded, error) {
	return p.forwarded, p.note("Forward")
}

func (p *rulePlatform) Log(_ context.Context, lines int) ([]byte, error) {
	return fmt.Appendf(nil, "%s %d lines", strings.Repeat(".", 120), lines), nil
}

func (p *rulePlatform) Exec(_ context.Context, argv []string, stdin io.Reader, stdout, _ io.Writer) error {
	switch argv[2] {
	case installScript:
		p.installed = argv[len(argv)-1]
		return p.note("Install")
	case putSecretScript:
		return p.note("Copy")
	case serveScript:
		tool := exec.CommandContext(p.t.Context(), os.Args[0], host.Word, p.dir, host.Checked)
		tool.Stdin = stdin
		tool.Stdout = stdout
		return tool.Run()
	}
	fmt.Fprintf(stdout, "Linux %s\n%s", runtime.GOARCH, p.installed)
	return p.note("Uname")
}
