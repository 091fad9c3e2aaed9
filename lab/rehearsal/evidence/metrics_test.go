package evidence

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

const rules = "../../../fixtures/nightly"

// notPassed is a test that ended at a check, before it had a snapshot.
func notPassed(verdict lab.Verdict, check string) lab.RestoreTest {
	return lab.RestoreTest{Version: 1, At: passed(0).At, Source: "/backups", Verdict: verdict, Checks: []lab.RestoreCheck{{Name: check, Verdict: verdict}}}
}

func write(t *testing.T, test lab.RestoreTest) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "etcdrill.prom")
	testenv.Must(t, WriteMetrics(file, test))
	return file
}

func samples(t *testing.T, file string) []string {
	t.Helper()
	return slices.DeleteFunc(strings.Split(read(t, file), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

func wantSamples(t *testing.T, file string, want ...string) {
	t.Helper()
	if got := strings.ReplaceAll(strings.Join(samples(t, file), "\n"), "etcdrill_restore_test_", ""); got != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", got, strings.Join(want, "\n"))
	}
}

func TestMetricsKeepNothingOfAnEarlierPass(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	test := passed(1)
	warning := lab.RestoreCheck{Name: "size", Verdict: lab.Pass, Warning: true}
	test.Checks = append(test.Checks, warning, warning, lab.RestoreCheck{Name: "kubernetes", Verdict: lab.Skipped})
	file := write(t, test)
	wantSamples(t, file,
		`success{source="/backups"} 1`,
		`timestamp_seconds{source="/backups"} 86400`,
		`snapshot_timestamp_seconds{source="/backups"} 82800`,
		`snapshot_bytes{source="/backups"} 20512`,
		`snapshot_keys{source="/backups"} 7`,
		`snapshot_revision{source="/backups"} 1234567890`,
		`restore_seconds{source="/backups"} 1.5`,
		`verdict{source="/backups",verdict="pass"} 1`,
		`check{source="/backups",check="kubernetes",verdict="skipped"} 1`,
		`check{source="/backups",check="size",verdict="warning"} 1`,
		`check{source="/backups",check="whole",verdict="pass"} 1`)
	before, err := os.Stat(file)
	testenv.Must(t, err)

	testenv.Must(t, WriteMetrics(file, notPassed(lab.Error, "found")))
	wantSamples(t, file,
		`success{source="/backups"} 0`,
		`timestamp_seconds{source="/backups"} 0`,
		`verdict{source="/backups",verdict="error"} 1`,
		`check{source="/backups",check="found",verdict="error"} 1`)
	after, err := os.Stat(file)
	testenv.Must(t, err)
	if os.SameFile(before, after) || after.Mode() != 0o644 {
		t.Errorf("written in place: %v, mode %v; want a new file that all can read", os.SameFile(before, after), after.Mode())
	}
}

func TestMetricsThatCannotBeWrittenLeaveNoPass(t *testing.T) {
	file := write(t, passed(0))
	var limit syscall.Rlimit
	testenv.Must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	testenv.Must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max})) // no file can be created, even by root
	err := WriteMetrics(file, notPassed(lab.Fail, "whole"))
	testenv.Must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	if left, _ := os.ReadDir(filepath.Dir(file)); err == nil || len(left) > 0 {
		t.Errorf("error %v, files %v; want an error and no file", err, left)
	}
}

func TestMetricsReplaceOnlyRegularFiles(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	testenv.Must(t, syscall.Mkfifo(pipe, 0o600))
	err := WriteMetrics(pipe, passed(0))
	if info, _ := os.Lstat(pipe); err == nil || info == nil || info.Mode().IsRegular() {
		t.Errorf("the pipe was replaced: %v", err)
	}
}

func promtool(t *testing.T, stdin string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		if testenv.Requires("promtool") {
			t.Fatal("ETCDRILL_MUST asks for promtool, which isn't installed: Debian has it in the package promtool or prometheus")
		}
		t.Skip("needs promtool")
	}
	cmd := exec.Command("promtool", args...)
	cmd.Stdin = strings.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", args, err, out)
	}
}

//test:needs promtool
func TestPromtoolAcceptsAnySource(t *testing.T) {
	test := passed(0)
	test.Source = "/a\"} 1\nb\\n\t\xff/é"
	text := read(t, write(t, test))
	if want := `{source="/a\"} 1\nb\\n` + "\t\uFFFD/é\"} 1\n"; !strings.Contains(text, want) {
		t.Errorf("no %q in\n%s", want, text)
	}
	promtool(t, text, "check", "metrics")
}

//test:needs promtool
func TestPromtoolRules(t *testing.T) {
	promtool(t, "", "test", "rules", rules+"/alerts_test.yaml", rules+"/alerts-cronjob_test.yaml")
}

// The rules and the metrics agree: files that WriteMetrics wrote raise these alerts and no others.
//
//test:needs promtool
func TestPromtoolAlertsOnWrittenMetrics(t *testing.T) {
	type object = map[string]any
	alerts, err := filepath.Abs(rules + "/alerts.yaml")
	testenv.Must(t, err)
	stale := passed(0)
	stale.Verdict, stale.Taken, stale.Checks = lab.Fail, stale.At.Add(-30*time.Hour), notPassed(lab.Fail, "age").Checks
	for name, c := range map[string]struct {
		test  lab.RestoreTest
		after string
		fire  []string
	}{
		"pass":         {passed(0), "24h", nil},
		"truncated":    {notPassed(lab.Fail, "whole"), "2h", []string{"EtcdRestoreTestFailed"}},
		"unreachable":  {notPassed(lab.Error, "found"), "2h", []string{"EtcdRestoreTestError"}},
		"inconclusive": {notPassed(lab.Inconclusive, "whole"), "2h", []string{"EtcdRestoreTestError"}},
		"stale":        {stale, "2h", []string{"EtcdRestoreTestFailed", "EtcdBackupTooOld"}},
		"stopped":      {passed(0), "60h", []string{"EtcdRestoreTestNotRunning", "EtcdBackupTooOld"}},
	} {
		t.Run(name, func(t *testing.T) {
			var input, firing []object
			for _, line := range samples(t, write(t, c.test)) {
				series, value, _ := strings.Cut(line, " ")
				input = append(input, object{"series": series, "values": value + "x60"})
			}
			for _, alert := range c.fire {
				firing = append(firing, object{"labels": fmt.Sprintf("{alertname=%q}", alert), "value": 1})
			}
			text, err := json.Marshal(object{"rule_files": []string{alerts}, "evaluation_interval": "1h", "tests": []object{{
				"interval": "1h", "input_series": input,
				"promql_expr_test": []object{{"expr": `count by (alertname) (ALERTS{alertstate="firing"})`, "eval_time": c.after, "exp_samples": firing}},
			}}})
			testenv.Must(t, err)
			file := filepath.Join(t.TempDir(), "test.yaml")
			testenv.Must(t, os.WriteFile(file, text, 0o600))
			promtool(t, "", "test", "rules", file)
		})
	}
}
