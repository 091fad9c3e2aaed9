package linux

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/agent"
	"github.com/etcdrill/etcdrill/drivers/internal/netfilter"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
)

// standIn is this machine as a host, with commands and a /sys of its own.
type standIn struct {
	testenv.Host
	dir string
}

func (h standIn) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	argv := []string{"env", "PATH=" + h.dir + ":" + os.Getenv("PATH")}
	for _, arg := range c.Argv {
		argv = append(argv, strings.ReplaceAll(arg, "/sys/", h.dir+"/sys/"))
	}
	return h.Host.Run(ctx, lab.Cmd{Argv: argv, Env: c.Env})
}

func TestPrepareUnits(t *testing.T) {
	dir := t.TempDir()
	for version, says := range map[string]string{"systemd 219\n+PAM": "systemd 219: expected 239 or newer", "systemd 239 (239-82.el8)\n+PAM": "", "systemd 252 (252.39-1~deb12u1)\n+PAM": "", "busy": "expected a version"} {
		if err := testenv.WriteProgram(filepath.Join(dir, "systemctl"), []byte("#!/bin/sh\ncat <<'E'\n"+version+"\nE\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		err := (&Node{Dir: dir}).prepareUnits(t.Context(), standIn{dir: dir})
		if (err != nil) != (says != "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("%q: got %v, want %q", version, err, says)
		}
	}
}

// Where SELinux is on, systemd runs what lies in the node's bin directory, and a
// shell opens the log.
func TestUnitsWithSELinux(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"systemctl":              "#!/bin/sh\necho 'systemd 252 (252-55.el9)'\n",
		"chcon":                  "#!/bin/sh\n[ -d \"$3\" ] && echo \"$@\" >" + dir + "/labelled\n",
		"sys/fs/selinux/enforce": "1",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := testenv.WriteProgram(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	n := Node{Dir: filepath.Join(dir, "node")}
	if err := n.prepareUnits(t.Context(), standIn{dir: dir}); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(dir, "labelled")); err != nil || string(got) != "-t bin_t "+n.bin()+"\n" {
		t.Errorf("labelled %q, %v", got, err)
	}
	var setup hostfs.Batch
	n.writeUnit(&setup, "x.service", "[Service]\nExecStart=/x\nStandardOutput=append:/log\nStandardError=inherit\n")
	if got := fmt.Sprint(setup); strings.Contains(got, "append:") || !strings.Contains(got, " /log /x\n") {
		t.Errorf("the unit is written by %q", got)
	}
}

// A log that a shell opens has what was there before, and the program takes the
// place of the shell.
func TestLogByShell(t *testing.T) {
	log := testenv.TempFile(t, "log", "before\n")
	unit := logByShell("[Service]\nType=exec\nExecStart=/bin/sh -c 'echo $$$$ \"$$1\"; echo error >&2' sh word\nRestart=no\nStandardOutput=append:" + log + "\nStandardError=inherit\n")
	_, line, _ := strings.Cut(unit, "ExecStart=")
	line, rest, _ := strings.Cut(line, "\n")
	if rest != "Restart=no\n" {
		t.Errorf("the unit is %q", unit)
	}
	cmd := exec.Command("/bin/sh", "-c", "exec "+strings.ReplaceAll(line, "$$", "$")) // as systemd reads it
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%q, %v", out, err)
	}
	want := fmt.Sprintf("before\n%d word\nerror\n", cmd.ProcessState.Pid())
	if got, err := os.ReadFile(log); err != nil || string(got) != want {
		t.Errorf("in the log: %q, %v, want %q", got, err, want)
	}
}

// A rule that is carried out by two comes back as it was set.
func TestParts(t *testing.T) {
	for _, m := range []netfilter.Means{{}, {Filter: netfilter.Iptables}, {Filter: netfilter.Nft, Netem: true}} {
		for _, to := range []string{"m2", "client"} {
			for _, r := range []lab.Rule{{}, {Drop: true}, {Reject: true}, {Loss: 0.01}, {Drop: true, Delay: time.Second, Jitter: time.Millisecond, Loss: 0.7, Rate: 1}} {
				part := m.Takes("m1", to, r)
				rest := without(r, part)
				if got := addPart(rest, part); got != r {
					t.Errorf("%s, to %s: %+v is %+v, and the kernel's part %+v", m, to, r, got, part)
				}
				if m.Filter != "" && (rest.Drop || rest.Reject) || m.Netem && to == "m2" && rest != (lab.Rule{}) {
					t.Errorf("%s, to %s: of %+v the proxy gets %+v", m, to, r, rest)
				}
			}
		}
	}
}

// writeTables returns a directory like /proc/net, in which a client uses port 2480, and servers listen on the others.
func writeTables(t *testing.T, listening map[int]bool) string {
	t.Helper()
	const line = "   0: %s:%04X %[1]s:0000 %[3]s 00000000:00000000 00:00000000 00000000     0        0 1 1 0\n"
	const header = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"
	tables := map[string]string{"tcp": header + fmt.Sprintf(line, "0100007F", 2480, "01"), "tcp6": header}
	for port := range listening {
		if port%2 == 0 {
			tables["tcp6"] += fmt.Sprintf(line, strings.Repeat("0", 32), port, "0A")
		} else {
			tables["tcp"] += fmt.Sprintf(line, "0100007F", port, "0A")
		}
	}
	dir := t.TempDir()
	for name, table := range tables {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(table), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestClaim: of labs that are made on one host at the same time, whoever makes
// them, no two get one port.
func TestClaim(t *testing.T) {
	if _, err := exec.LookPath("flock"); err != nil {
		t.Skip("no flock here, as every Linux host has it")
	}
	dir := t.TempDir()
	claims := filepath.Join(dir, "claims")
	const n = 8
	var hosts []lab.Host
	for i := range n + 2 {
		hosts = append(hosts, testenv.Host{HostName: fmt.Sprint("lab", i), Home: t.TempDir()})
	}
	taken := map[int]bool{2379: true, 2580: true} // listened on: distances 0 and 200 are not free
	tables := writeTables(t, taken)
	claimed := make([]Ports, n)
	testenv.Must(t, lab.Each(claimed, func(i int, _ Ports) (err error) {
		claimed[i], err = claimPorts(t.Context(), hosts[i], claims, tables)
		return err
	}))
	seen := map[int]bool{}
	for _, p := range claimed {
		if seen[p.Front] || taken[p.Front] || taken[p.Peer] || p.Front > 2379+100*(n+1) {
			t.Errorf("ports %+v, of others: %v", p, seen)
		}
		seen[p.Front] = true
	}

	// The claim of a lab that is gone is free.
	if err := os.RemoveAll(hosts[3].Dir()); err != nil {
		t.Fatal(err)
	}
	if p, err := claimPorts(t.Context(), hosts[n], claims, tables); err != nil || !seen[p.Front] {
		t.Errorf("got %+v, %v, want those of the lab that is gone", p, err)
	}
	all := map[int]bool{}
	for by := 0; by < 20000; by += 100 {
		all[PortsAt(by).SOCKS] = true
	}
	_, err := claimPorts(t.Context(), hosts[n+1], claims, writeTables(t, all))
	if err == nil || !strings.Contains(err.Error(), "lab9: no free ports") {
		t.Errorf("everything is taken: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = claimPorts(t.Context(), hosts[n+1], filepath.Join(dir, "file", "claims"), tables)
	if err == nil || !strings.Contains(err.Error(), "lab9: could not claim ports") || !strings.Contains(err.Error(), "file") {
		t.Errorf("no place for claims: %v", err)
	}
}

// TestUndos: what was armed is undone, the last one first, also by an agent that
// was started again; what worked is not done twice.
func TestUndos(t *testing.T) {
	dir := t.TempDir()
	file, said := filepath.Join(dir, "undo.json"), filepath.Join(dir, "said")
	open := func() *undos {
		t.Helper()
		u, err := openUndos(file)
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	say := func(word string) []string { return []string{"sh", "-c", `echo "$1" >>"$2"`, "sh", word, said} }
	expect := func(want string) {
		t.Helper()
		if got, _ := os.ReadFile(said); string(got) != want {
			t.Errorf("done: %q, want %q", got, want)
		}
	}
	u := open()
	testenv.Must(t, u.disarm("nobody"))
	if _, err := os.Stat(file); err == nil {
		t.Error("nothing was armed, and yet there is a file")
	}
	testenv.Must(t, u.arm("a", [][]string{say("never")}))
	testenv.Must(t, u.arm("a", [][]string{say("a 1"), say("a 2")}))
	testenv.Must(t, u.arm("b", [][]string{{"sh", "-c", "echo no luck >&2; test -e " + filepath.Join(dir, "later")}, say("b 2")}))
	testenv.Must(t, u.arm("c", [][]string{say("c")}))
	testenv.Must(t, u.arm("d", [][]string{say("d")}))
	testenv.Must(t, u.disarm("c"))
	for _, bad := range [][][]string{nil, {{}}} {
		if u.arm("x", bad) == nil {
			t.Errorf("%q was armed", bad)
		}
	}
	u = open() // of an agent that was started again
	if err := u.run(t.Context()); err == nil || !strings.Contains(err.Error(), "undo of b: sh -c") || !strings.Contains(err.Error(), "no luck") {
		t.Errorf("got %v", err)
	}
	expect("d\na 1\na 2\n")
	testenv.Must(t, os.WriteFile(filepath.Join(dir, "later"), nil, 0o600))
	u = open()
	testenv.Must(t, u.run(t.Context()))
	expect("d\na 1\na 2\nb 2\n")
	testenv.Must(t, u.run(t.Context()))
	expect("d\na 1\na 2\nb 2\n")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	testenv.Must(t, os.WriteFile(file, []byte("{"), 0o600))
	if _, err := openUndos(file); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("got %v", err)
	}
}

func TestClocks(t *testing.T) {
	r := func(host string, ahead, give time.Duration) Clock { return Clock{host, ahead, give} }
	for _, c := range []struct {
		all  []Clock
		says string // empty: nothing
	}{
		{nil, ""},
		{[]Clock{r("m1", 900*time.Millisecond, 0), r("m2", 100*time.Millisecond, 0)}, ""},
		{[]Clock{r("m1", 3*time.Second, 2100*time.Millisecond)}, ""}, // perhaps a slow answer
		{[]Clock{r("m1", 1500*time.Millisecond, time.Millisecond)}, "m1 +1.5s"},
		{[]Clock{r("m1", 600*time.Millisecond, time.Millisecond), r("m2 (vm2)", -600*time.Millisecond, time.Millisecond)}, "m1 +0.6s, m2 (vm2) -0.6s"},
	} {
		got := CompareClocks(c.all)
		if (got == "") != (c.says == "") || !strings.Contains(got, c.says) {
			t.Errorf("%+v: %q, want %q", c.all, got, c.says)
		}
	}
	for ahead, says := range map[time.Duration]string{
		-59 * time.Minute: "", 24 * time.Hour: "",
		-2 * time.Hour: "m2 (vm2): its clock is 2h0m0s behind", 2 * lifecycle.Validity: "they have already expired there",
	} {
		err := r("m2 (vm2)", ahead, time.Second).CheckCertificates()
		if (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", ahead, err, says)
		}
	}
}

// The switch falls when its host has heard nothing of etcdrill, not before, and not for a
// lab that is to stay. An etcdrill that lives after all is told.
func TestDeadMansSwitch(t *testing.T) {
	dir := t.TempDir()
	armed, err := openUndos(filepath.Join(dir, "undo.json"))
	if err != nil {
		t.Fatal(err)
	}
	undone := filepath.Join(dir, "undone")
	if err := armed.arm("a", [][]string{{"touch", undone}}); err != nil {
		t.Fatal(err)
	}
	// A systemd on which the member does not run.
	bin := t.TempDir()
	const stopped = "#!/bin/sh\necho MainPID=0; echo ExecMainStatus=0\n"
	if err := testenv.WriteProgram(filepath.Join(bin, "systemctl"), []byte(stopped), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	common, err := agent.New(agent.Config{})
	if err != nil {
		t.Fatal(err)
	}
	member := supervisor.Program{Unit: "etcdrill-test-no-such.service"}
	a := &hostAgent{Agent: common, config: agentConfig{DeadMan: time.Hour, Programs: []string{lab.ProgramEtcd}},
		programs: map[string]supervisor.Process{lab.ProgramEtcd: supervisors.Of(member).Control(member)}, armed: armed}
	fallen := func(want bool) {
		t.Helper()
		a.watch()
		if _, err := os.Stat(undone); (err == nil) != want {
			t.Errorf("undone: %v, want %v", err == nil, want)
		}
	}
	if a.heard() {
		t.Error("it has fallen before it could")
	}
	fallen(false)
	a.config.DeadMan = 0
	a.keep.Store(true)
	fallen(false)
	a.keep.Store(false)
	fallen(true)
	if !a.heard() {
		t.Error("who lives after all is not told")
	}
	// And again, should nobody be heard of again.
	if err := errors.Join(os.Remove(undone), armed.arm("b", [][]string{{"touch", undone}})); err != nil {
		t.Fatal(err)
	}
	fallen(true)

	l := &linuxLab{Cluster: &lab.Cluster{}, fell: make(chan string, 1)}
	l.fell <- "m2"
	if err := l.waitForDeadMan(t.Context()); err == nil || !strings.Contains(err.Error(), "m2 had not heard from etcdrill") {
		t.Errorf("got %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := l.waitForDeadMan(ctx); err != nil {
		t.Errorf("got %v", err)
	}
}
