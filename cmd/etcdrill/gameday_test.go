package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// The drill of --print runs on a local lab too.
//
//test:needs labs
func TestGameDayJudgesRepairs(t *testing.T) {
	const recoverLab = `etcdrill recover --confirm "$(etcdrill recover --dry-run -o json | sed 's/.*"code":"//; s/".*//')"`
	testenv.SkipIfQuick(t)
	for _, c := range []struct{ disaster, runbook, mistake string }{
		{"total-loss", "etcdrill do start m1,m2,m3 --empty", "empty-cluster"},
		{"quorum-loss", recoverLab + "; exit 7", ""},
		{"damaged-files", recoverLab, ""},
		{"full-database", "etcdrill do disarm", "space-not-freed"},
		{"slow-disk", "true", "slow-leader"},
		{"partition", "true", ""},
		{"frozen-majority", "true", "not-repaired"},
	} {
		t.Run(c.disaster, func(t *testing.T) {
			t.Parallel()
			b := here(t)
			text := helpOf(t, "gameday", c.disaster, "--print", "--", "sh", "-c", c.runbook)
			file := testenv.TempFile(t, "day.yaml", text)
			b.expect(t, exit.Usage, "--allow-commands", "run", file)
			b.expect(t, exit.Usage, "break disaster: not allowed", "run", file, "--allow-commands", "--adopt", "a", "--confirm", "a")

			cmd := b.command("run", file, "--allow-commands")
			cmd.Env = append(cmd.Env, "PATH="+b.dir+":"+os.Getenv("PATH"))
			b.playGameDay(t, cmd, c.mistake)
		})
	}
}

func TestGameDayRefusesBeforeItBreaks(t *testing.T) {
	b := here(t)
	if err := testenv.WriteProgram(filepath.Join(b.dir, "windows.sh"), []byte("#!/bin/sh\r\ntrue\r\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for args, says := range map[string]string{
		"":                                               "expected one disaster",
		"totalloss":                                      `did you mean "total-loss"`,
		"total-loss ./restore.sh":                        "after two dashes",
		"total-loss -- ./missing.sh":                     "can't be run",
		"total-loss -- ./windows.sh":                     "line endings",
		"total-loss --routine a/,":                       "every key",
		"total-loss --snapshot-time 8112":                "a time in the past",
		"total-loss --accept foreign-data":               "no mistake that can be accepted",
		"total-loss --rto soon":                          "--rto",
		"total-loss --expect-alert Down":                 "--alerts",
		"total-loss --alerts http://me:secret@127.0.0.1": "has a password",
		"quorum-loss --kubeadm":                          "at least 3 members",
		"--undo gameday-1":                               "--inventory",
	} {
		b.expect(t, exit.Usage, says, append([]string{"gameday"}, strings.Fields(args)...)...)
	}
}

func TestGameDayIsFound(t *testing.T) {
	for _, word := range []string{"runbook", "alert", "disaster", "staging", "cka"} {
		for _, command := range []string{"list", "help"} {
			if out := helpOf(t, command, word); !strings.Contains(out, "etcdrill gameday") {
				t.Errorf("%s %s:\n%s", command, word, out)
			}
		}
	}
	names := strings.Fields(helpOf(t, "list", "existing", "--names"))
	if !slices.Contains(names, "leader-kill") || slices.Contains(names, "total-loss-restore") {
		t.Errorf("drills for an existing cluster: %q", names)
	}
}

func TestRunSaysThatHostsWereNotTested(t *testing.T) {
	b := here(t)
	if err := os.WriteFile(filepath.Join(b.dir, "hosts"), []byte("127.0.0.1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.expect(t, exit.Usage, "the hosts of hosts would not be tested", "run", "put-get", "--inventory", "hosts")
}
