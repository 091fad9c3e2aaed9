package main

import (
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// planted matches the secrets of these tests. Those with a digit are known by value, and the short ones by name.
var planted = regexp.MustCompile(`hunter2\w+|\bzq[a-z]\b`)

// expectNoSecret runs a command, and searches its output and all files that it has written.
func expectNoSecret(t *testing.T, args ...string) {
	t.Helper()
	testenv.SkipIfQuick(t)
	b := here(t)
	out := filepath.Join(b.dir, "runs")
	cmd := b.command(append([]string{args[0], "--out", out}, args[1:]...)...)
	cmd.Env = append(cmd.Env, "VAULT_TOKEN=hunter2inherited", "SUDO_PASSWORD_FILE="+testenv.TempFile(t, "sudo", "hunter2sudo\n"))
	said, _ := cmd.CombinedOutput()
	t.Logf("%s", said)

	texts := map[string]string{"the terminal": string(said)}
	walk(t, out, func(file string, _ fs.FileMode, data []byte) { texts[file] = string(data) })
	wasPrinted := false
	for place, text := range texts {
		if found := planted.FindAllString(text, -1); found != nil {
			t.Errorf("%s has %q", place, found)
		}
		wasPrinted = wasPrinted || strings.HasSuffix(place, ".log") && strings.Contains(text, "I know [redacted] [redacted]")
	}
	if !wasPrinted {
		t.Error("no log has the program's output")
	}
}

//test:needs labs
func TestNoFileOfATestHasASecret(t *testing.T) {
	t.Parallel()
	config := testenv.TempFile(t, "app.yaml", "db:\n  password: hunter2file\n")
	const script = `echo I know $DB_PASSWORD $LICENCE $VAULT_TOKEN $2 ${4#*//} $(cut -d: -f2 ${app.dir}/app.yaml); exit 1`
	expectNoSecret(t, "test", "--only", "reconnect", "--file", config, "--setup", "true --token hunter2setup",
		"--probe", "true --api-key hunter2probe", "--env", "DB_PASSWORD=hunter2env", "--env=LICENCE=hunter2unnamed", "--env", "PIN=zqe",
		"--", "sh", "-c", script, "app", "--api-key", "hunter2flag", "--db", "postgres://me:hunter2url@localhost/shop", "--password", "zqf")
}

//test:needs labs
func TestNoFileOfADrillHasASecret(t *testing.T) {
	t.Parallel()
	drill := testenv.TempFile(t, "leaky.yaml", `apiVersion: etcdrill/v1
kind: Drill
name: leaky
title: A program prints its secrets
cluster: {members: 1}
apps:
  shop:
    command: [sh, -c, 'echo I know $API_TOKEN $DB_PASSWORD $VAULT_TOKEN $(cat $SUDO_PASSWORD_FILE ${var:ALERTS}); sleep 60']
    env: {API_TOKEN: hunter2drill, DB_PASSWORD: "${var:PASSWORD}", PIN_SECRET: zqd}
steps:
  - {do: run, command: [sh, -c, 'echo $2; exit 1', sh, --secret, hunter2step]}
  - {check: alert, url: "${var:URL}", secret-file: "${var:ALERTS}"}
`)
	prometheus := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"status": "success", "data": {"alerts": []}}`)
	}))
	defer prometheus.Close()
	alerts := testenv.TempFile(t, "alerts", "hunter2alerts\n")
	expectNoSecret(t, "run", drill, "--allow-commands", "--verbose", "--set", "PASSWORD=hunter2set",
		"--set", "ALERTS="+alerts, "--set", "URL="+prometheus.URL)
}
