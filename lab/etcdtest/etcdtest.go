// Package etcdtest gives a Go test a real etcd cluster that it can break.
//
//	func TestRegistersAgain(t *testing.T) {
//		lab := etcdtest.Start(t)
//		service := startService(t, lab.Endpoints("web"))
//		heal := lab.Break("cut", "web")
//		waitFor(t, service.HasLostItsLease)
//		heal()
//		waitFor(t, service.IsRegistered)
//	}
//
// It is a module without dependencies, so your etcd client and gRPC versions stay as they are. It drives the
// etcdrill binary, which it finds in $ETCDRILL_BINARY or in PATH. Tests may run in parallel: each has its own lab.
package etcdtest

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"regexp"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Lab is a disposable cluster. Its methods end the test if they fail, so call them from the test's goroutine.
// In a subtest, use For.
type Lab struct {
	*shared
	t testing.TB
}

// shared is what the subtests of one lab have in common.
type shared struct {
	clients sync.Map // their names
	logins  sync.Map // the short names of those that log in
	binary  string
	env     []string
	faults  atomic.Int64
}

// For returns the same lab for a subtest, so that a failure ends only that.
func (l *Lab) For(t testing.TB) *Lab { return &Lab{shared: l.shared, t: t} }

// Start starts a lab of three members that ends with the test, or with its process. flags are those of
// `etcdrill with`, such as "--members=5", "--etcd=3.5.21" or "--control-planes=1".
//
// The report of a failed test is kept, and the test logs its path. With $ETCDRILL_OUT, all reports are kept there.
func Start(t testing.TB, flags ...string) *Lab {
	t.Helper()
	binary, err := exec.LookPath(cmp.Or(os.Getenv("ETCDRILL_BINARY"), "etcdrill"))
	if err != nil {
		t.Fatalf("etcdtest: %v. Install etcdrill, or set ETCDRILL_BINARY to its path", err)
	}
	out, temporary := os.Getenv("ETCDRILL_OUT"), ""
	if out == "" {
		if temporary, err = os.MkdirTemp("", "etcdtest-"); err != nil {
			t.Fatal(err)
		}
	}
	// The command names the lab, and holds it until its input ends.
	args := append(append([]string{"with", "--out", out + temporary}, flags...), "--", "sh", "-c", `echo "$ETCDRILL_LAB $ETCDRILL_DRIVER"; exec cat`)
	cmd := exec.Command(binary, args...)
	var said bytes.Buffer
	cmd.Stderr = &said
	hold, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	names, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = hold.Close()
		switch err := cmd.Wait(); {
		case err != nil:
			t.Errorf("etcdtest: %v:\n%s", err, &said)
		case t.Failed():
			t.Log(strings.TrimSpace(said.String()))
		default:
			_ = os.RemoveAll(temporary)
		}
	})
	var id, driver string
	if _, err := fmt.Fscanln(bufio.NewReader(names), &id, &driver); err != nil {
		t.Fatal("etcdtest: the lab did not start") // the cleanup says why
	}
	return &Lab{t: t, shared: &shared{binary: binary, env: append(os.Environ(), "ETCDRILL_LAB="+id, "ETCDRILL_DRIVER="+driver)}}
}

// Run runs an etcdrill command on the lab, such as ("do", "put", "color", "blue") or ("check", "leader"), and
// returns its JSON. A command that doesn't exit with 0 fails the test.
func (l *Lab) Run(args ...string) []byte {
	l.t.Helper()
	cmd := exec.Command(l.binary, append([]string{"-o", "json"}, args...)...)
	var said bytes.Buffer
	cmd.Env, cmd.Stderr = l.env, &said
	out, err := cmd.Output()
	if err != nil {
		l.t.Fatalf("etcdrill %s: %v:\n%s%s", strings.Join(args, " "), err, &said, out)
	}
	return out
}

// Break injects a fault and returns when it has its effect. args are those of `etcdrill break`, such as
// ("crash", "leader"), or ("cut", "web") for the client of that name. heal returns when the effect has ended.
// What is not healed ends with the lab.
func (l *Lab) Break(args ...string) (heal func()) {
	l.t.Helper()
	name := fmt.Sprintf("fault-%d", l.faults.Add(1))
	words := []string{"break"}
	for _, arg := range args {
		if _, isClient := l.clients.Load(arg); isClient {
			arg = shortName(arg)
		}
		words = append(words, arg)
	}
	l.Run(append(words, "--as", name)...)
	return func() {
		l.t.Helper()
		l.Run("heal", name)
	}
}

// shortName turns a name such as that of a test into one that etcdrill takes.
func shortName(client string) string {
	if regexp.MustCompile(`^[a-z][a-z0-9-]{0,30}$`).MatchString(client) {
		return client
	}
	return fmt.Sprintf("client-%x", crc32.ChecksumIEEE([]byte(client)))
}

func (l *Lab) connect(client string) (variables map[string]string) {
	l.t.Helper()
	var flags []string
	l.clients.Store(client, true)
	client = shortName(client)
	if _, hasLogin := l.logins.Load(client); hasLogin {
		flags = []string{"--login"}
	}
	if err := json.Unmarshal(l.Run(append([]string{"env", "--client", client, "--plain"}, flags...)...), &variables); err != nil {
		l.t.Fatalf("etcdtest: %v", err)
	}
	return variables
}

// Endpoints returns http endpoints that belong to one client, so that faults can hit it alone. Choose any name.
func (l *Lab) Endpoints(client string) []string {
	l.t.Helper()
	return strings.Split(l.connect(client)["ETCDCTL_ENDPOINTS"], ",")
}

// Login enables authentication, and returns a client's user and password. Clients without a login are refused from then on.
func (l *Lab) Login(client string) (user, password string) {
	l.t.Helper()
	l.logins.Store(shortName(client), true)
	variables := l.connect(client)
	return variables["ETCDCTL_USER"], variables["ETCDCTL_PASSWORD"]
}

// Kubeconfig returns the path of a client's own kubeconfig. The lab needs "--control-planes=1".
func (l *Lab) Kubeconfig(client string) string {
	l.t.Helper()
	file := l.connect(client)["KUBECONFIG"]
	if file == "" {
		l.t.Fatal(`etcdtest: this lab has no API server: start it with "--control-planes=1"`)
	}
	return file
}

// Env returns all of these as NAME=VALUE, for a process that the test starts.
func (l *Lab) Env(client string) (env []string) {
	l.t.Helper()
	for name, value := range l.connect(client) {
		env = append(env, name+"="+value)
	}
	sort.Strings(env)
	return env
}
