package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/shlex"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// wayIn is a cluster, and the flags that name it.
type wayIn struct {
	*backend
	flags   string
	etcdctl func(args string) string
}

// run runs a command line, and then the one that it prints to confirm its plan.
func (w wayIn) run(t *testing.T, line string) (output string, code int) {
	t.Helper()
	args, err := shlex.Split(line)
	failOn(t, err)
	cmd := w.command(args...)
	out, _ := cmd.CombinedOutput()
	if strings.Contains(string(out), "to go ahead:") {
		cmd = w.command(findPrinted(t, string(out), "--confirm")...)
		out, _ = cmd.CombinedOutput()
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func (w wayIn) pass(t *testing.T, line, says string) string {
	t.Helper()
	out, code := w.run(t, line)
	if code != 0 || !strings.Contains(out, says) {
		t.Fatalf("%s: exit code %d, want 0 and %q:\n%s", line, code, says, out)
	}
	return out
}

// tryAll runs each command that reads or writes keys. It must work, or be refused with a way that does.
func (w wayIn) tryAll(t *testing.T) {
	t.Helper()
	w.etcdctl("put shop/a good")
	w.etcdctl("put shop/b good")
	expectGood := func(after string) {
		if got := w.etcdctl("get --prefix shop/ --print-value-only"); got != "good\ngood\n" {
			t.Errorf("after %s the values are %q", after, got)
		}
	}
	w.pass(t, "status"+w.flags, "leader")
	w.pass(t, "snapshot save --label good"+w.flags, "good")

	for command, accident := range map[string]string{"undelete": "del --prefix shop/", "revert": "put shop/a bad"} {
		w.etcdctl(accident)
		printed := regexp.MustCompile(command+` --prefix .*`).FindAllString(w.pass(t, "history"+w.flags, "etcdrill "+command), -1)
		w.pass(t, printed[len(printed)-1]+" --yes", "shop/a")
		expectGood(command)
	}

	w.etcdctl("put shop/b bad")
	w.pass(t, "snapshot diff good live"+w.flags, "~ shop/b")
	w.pass(t, "restore-prefix --snapshot good --prefix shop/"+w.flags, "shop/b")
	expectGood("restore-prefix")

	revision := regexp.MustCompile(`"revision":(\d+)`).FindStringSubmatch(w.etcdctl("get shop/a -w json"))[1]
	for _, line := range []string{"snapshot list", "snapshot verify good", "snapshot get good shop/a", "do get shop/a",
		"check value shop/a --is good", "backup save", "restore --force --until " + revision} {
		out, code := w.run(t, line+w.flags)
		isRefused := code == exit.Usage && !strings.Contains(out, "unknown flag") && strings.Contains(out, "hint:")
		t.Logf("%s: exit code %d", line, code)
		if code != 0 && !isRefused {
			t.Errorf("%s: exit code %d:\n%s", line, code, out)
		}
	}
	expectGood("restore")
}

//test:needs labs
func TestEveryCommandOnLabs(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	for _, access := range []string{"plain", "tls", "login"} {
		t.Run(access, func(t *testing.T) {
			if access != "plain" {
				leaveToAll(t, "the plain lab")
			}
			w := wayIn{backend: here(t)}
			t.Cleanup(func() { removeLabs(t, w.home()) })
			w.pass(t, "up --members 1 --tls "+cmp.Or(map[string]string{"plain": "off"}[access], "mutual"), "")
			w.etcdctl = func(args string) string { return w.pass(t, "exec m1 -- etcdctl "+args, "") }
			if access == "login" { // by the name in the certificate
				w.etcdctl("user add root:horse")
				w.etcdctl("auth enable")
			}
			w.tryAll(t)
		})
	}
}

//test:needs gameday
func TestEveryCommandOnHosts(t *testing.T) {
	needsGameDayHosts(t)
	for _, access := range []string{"plain", "tls", "login"} {
		for _, way := range []string{"ssh", "endpoints"} {
			t.Run(way+"-"+access, func(t *testing.T) {
				if way != "endpoints" || access != "login" {
					leaveToAll(t, "--endpoints with a login")
				}
				newWayIn(t, way, access).tryAll(t)
			})
		}
	}
}

func newWayIn(t *testing.T, way, access string) wayIn {
	t.Helper()
	scheme := "http"
	if access == "tls" {
		scheme = "https"
	}
	s := newTeamSite(t, "", "SCHEME="+scheme)
	s.driver = "" // with one, an inventory has hosts for labs
	w := wayIn{backend: s.backend, flags: " --inventory " + s.machines + "/hosts.yaml"}
	w.etcdctl = func(args string) string { return s.exec(t, s.script, "ctl", "1", args) }

	if way == "endpoints" {
		w.flags = fmt.Sprintf(" --endpoints %s://%s:2379", scheme, strings.TrimSpace(s.exec(t, s.script, "address", "1")))
	}
	if way == "endpoints" && access == "tls" {
		w.flags += fmt.Sprintf(" --cacert %s/ca.pem --cert %[1]s/ca.pem --key %[1]s/key.pem", s.machines)
	}
	if access == "login" {
		w.etcdctl("user add root:horse")
		w.etcdctl("auth enable")
		s.variables = append(s.variables, "LOGIN=--user root:horse")
		failOn(t, os.WriteFile(filepath.Join(s.dir, "password"), []byte("horse\r\n"), 0o600))
		w.flags += " --user root --password-file password"
	}
	return w
}
