package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/cmd/internal/outcome"
	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/apptest"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// The example service passes each fault, and fails it if it has that fault's bug. ETCDRILL_APPS is "all", or
// "cover" for some that don't depend on the speed of the machine.
//
//test:needs apps
func TestSuiteOnService(t *testing.T) {
	which := os.Getenv("ETCDRILL_APPS")
	if which == "" {
		t.Skip("make test-apps runs it")
	}
	service := filepath.Join(t.TempDir(), "service")
	runHere(t, "go", "build", "-o", service, "../../fixtures/apps/service")
	trials := []bugTrial{{"compaction", "none"}, {"compaction", "merged-cache"}, {"expired-token", "expired-token"}, {"no-leader", "none"},
		{"outdated-jwt", "none"}}
	if which == "all" {
		trials = append(listBugTrials(apptest.Cases()), bugTrial{"compaction", "merged-cache"}, bugTrial{"compaction", "flood"},
			bugTrial{"lease-expiry", "unrenewed-lease"})
	}
	const url = "http://127.0.0.1:${app.port}"
	for _, one := range trials {
		one.run(t, "--instances", "2", "--login", "--probe", url+"/health", "--leader", url+"/leader",
			"--follows", "service/color/TOKEN="+url+"/value", "--", service, "-port", "${app.port}")
	}
}

//test:needs kube:all
func TestSuiteOnOperator(t *testing.T) {
	labtest.NeedsKube(t)
	if os.Getenv("ALL") == "" {
		t.Skip("make test-kube ALL=1 runs it")
	}
	operator := filepath.Join(t.TempDir(), "operator")
	runHere(t, "go", "build", "-o", operator, "../../fixtures/apps/operator")
	config, err := filepath.Abs("../../fixtures/apps/operator/config")
	failOn(t, err)
	for _, one := range listBugTrials(apptest.OperatorCases()) {
		one.run(t, "--control-planes", "1", "--apply", config, "--instances", "2", "--ttl", "8s",
			"--follows", "widget/demo:.spec.color=configmap/demo:.data.color", "--", operator, "-name", "${app.name}", "-ttl", "8s")
	}
}

// bugTrial is one fault of `etcdrill test` on an example program with a bug, or with "none".
type bugTrial struct{ fault, bug string }

func listBugTrials(cases []apptest.Case) (trials []bugTrial) {
	for _, c := range cases {
		trials = append(trials, bugTrial{c.Name, "none"}, bugTrial{c.Name, c.Name})
	}
	return trials
}

func (one bugTrial) run(t *testing.T, args ...string) {
	t.Run(one.fault+"/bug="+one.bug, func(t *testing.T) {
		t.Parallel()
		want, within := lab.Fail, "7s"
		if one.bug == "none" {
			want, within = lab.Pass, "2m"
		}
		args := slices.Concat([]string{"test", "-o", "json", "--only", one.fault, "--within", within}, args, []string{"-bug", one.bug})
		out, err := here(t).command(args...).Output()
		var results []apptest.Result
		if jerr := json.Unmarshal(out, &results); jerr != nil || len(results) != 1 {
			t.Fatalf("%v, %v: %s", err, jerr, out)
		}
		if r := results[0]; r.Verdict != want || (err == nil) != (want == lab.Pass) || (r.Cause != "") != (want == lab.Fail) {
			t.Errorf("%v: %s, want %s: %s; cause: %q", err, r.Verdict, want, r.Reason, r.Cause)
		}
	})
}

const patroniDrill = "../../fixtures/apps/patroni.yaml"

//test:needs apps:all
func TestPatroni(t *testing.T) {
	if os.Getenv("ETCDRILL_APPS") != "all" {
		t.Skip("make test-apps ALL=1 runs it")
	}
	dirs, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	file, ferr := filepath.Abs(patroniDrill)
	if err != nil || ferr != nil || len(dirs) == 0 {
		t.Fatalf("it needs Debian's patroni, python3-etcd and postgresql: %v", errors.Join(err, ferr))
	}
	here(t).settle(t, outcome.Check, file, "--allow-commands", "--set", "BIN="+dirs[len(dirs)-1])
}

// A program that has not asked for it runs no command of a drill, and starts no lab for it.
func TestEngineRefusesCommands(t *testing.T) {
	text := readAll(t, patroniDrill)
	d, err := drill.Parse(patroniDrill, []byte(text), engine.NewCatalog(), nil)
	if err != nil || strings.Count(text, "\n") > 40 {
		t.Fatalf("%v, or more than 40 lines", err)
	}
	r, err := engine.Run(t.Context(), d, nameOnly{}, engine.Options{Out: t.TempDir()})
	if err != nil || r.Verdict != lab.Error || !strings.Contains(r.Reason, "--allow-commands") {
		t.Errorf("%v, %+v", err, r)
	}
}

// nameOnly is a driver that panics if it is asked for anything else.
type nameOnly struct{ lab.Driver }

func (nameOnly) Name() string { return "none" }

//test:needs labs
func TestApplicationsEndWithAKilledRun(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	b := here(t)
	cmd := b.command("run", "-", "--allow-commands", "-v")
	pids := filepath.Join(b.dir, "pids")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(`{apiVersion: etcdrill/v1, kind: Drill, name: killed, title: t, cluster: {members: 1},
  apps: {web: {command: [sh, -c, 'trap "" TERM; setsid sleep 600 & echo $! $$ >"$0"; wait', %q]}},
  probes: {ready: {command: [test, -s, %[1]q]}},
  steps: [{check: probe, name: ready, within: 2m}, {break: pause, member: web, for: 5m}]}`, pids))
	killAt(t, cmd, "web: paused")
	var daemon, shell int
	_, err := fmt.Sscan(readAll(t, pids), &daemon, &shell)
	failOn(t, err)
	testenv.Until(t, time.Minute, "the application to end", func(context.Context) error {
		return map[bool]error{true: errors.New("it runs")}[syscall.Kill(daemon, 0) == nil || syscall.Kill(shell, 0) == nil]
	})
	b.must(t, "gc") // the pause is still in the cleanup log
}
