package found

import (
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
)

const (
	unitFile = "/etc/systemd/system/etcd.service"
	dropIn   = unitFile + ".d/local.conf"
	envFile  = "/etc/etcd.env"
)

// failedUnit is a unit whose etcd has failed, as its host shows it now.
type failedUnit struct {
	log, flags, variables, directives, config string
	properties                                SystemdUnit
	isChanged, runs                           bool
}

func (u failedUnit) retest(t *testing.T) string {
	h := &ruletest.Host{Prints: map[string]string{}, Files: map[string]string{
		unitFile: "ExecStart=/bin/etcd " + u.flags + "\n#LimitNOFILE=1\n", dropIn: u.directives, envFile: u.variables}}
	if u.isChanged {
		h.Prints["-newerct"] = envFile
	}
	s := &Server{Unit: "etcd.service", User: "etcd", DataDir: "/var/lib/etcd"}
	s.Supervision.Definition = s.Unit
	s.unit = SystemdUnit{"Id": s.Unit, "FragmentPath": unitFile, "DropInPaths": dropIn, "EnvironmentFiles": envFile + " (ignore_errors=no)"}
	maps.Copy(s.unit, u.properties)
	if u.runs {
		s.PID = 7
	}
	s.Wanted = true
	s.Pressure.MemoryLimit, _ = strconv.ParseInt(s.unit["MemoryMax"], 10, 64)
	r := &Reader{ctx: t.Context(), host: h, contents: map[string][]byte{"/etc/etcd.yml": []byte(u.config)}}
	r.ReadSettings(s, Command{Argv: strings.Fields("etcd " + u.flags), Env: parseEnvironmentFile(u.variables), Dir: "/"})

	s.explainLog([]byte("Starting etcd.service...\n" + u.log))
	s.readCause(t.Context(), h)
	if !s.Cause.IsFound() {
		return "no cause"
	}
	return ruletest.Show("gone", s.CauseIsGone, s.Cause.String(), s.Cause.Fix(s.DataDir, s.User))
}

func TestARefusedSettingIsNamedWithItsFileUntilItHasChanged(t *testing.T) {
	check := ruletest.Phrases(t)
	const suites = "ETCD_CIPHER_SUITES=TLS_A"
	u := failedUnit{variables: suites, isChanged: true,
		log: "recognized and used environment variable " + suites + "\npanic: http2: TLSConfig.CipherSuites is missing a cipher\n"}
	check("another line was edited", u.retest(t), "gone false", "invalid: ETCD_CIPHER_SUITES in /etc/etcd.env", "!daemon-reload")
	u.variables += ",TLS_B"
	check("it has another value", u.retest(t), "gone true")
	u.variables = ""
	check("it was removed", u.retest(t), "gone true")

	u = failedUnit{flags: "--snapshot-count=many", log: "invalid value \"many\" for flag -snapshot-count: parse error\n", isChanged: true}
	check("the refused value is still there", u.retest(t), "gone false", "--snapshot-count in "+unitFile, "unblock units")
	u.flags = "--snapshot-count=5"
	check("it was corrected", u.retest(t), "gone true")
	u.properties = SystemdUnit{"NeedDaemonReload": "yes"}
	check("systemd doesn't know yet", u.retest(t), "gone false")

	u = failedUnit{flags: "--config-file /etc/etcd.yml", variables: "ETCD_HEARTBEAT_INTERVAL=100", config: "heartbeat-interval: 500",
		log: "failed to verify flags: --election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[500ms]\n"}
	check("a key", u.retest(t), "gone false", "heartbeat-interval in /etc/etcd.yml", "!ETCD_HEARTBEAT")
	u.isChanged = true
	check("its file was edited", u.retest(t), "gone true")
	u = failedUnit{flags: "--config-file /etc/etcd.yml", config: "a: [b", log: "failed to verify flags: yaml: line 1\n"}
	check("no YAML", u.retest(t), "gone false", "that etcd names in /etc/etcd.yml")

	u = failedUnit{flags: "--name a", variables: "ETCD_NAME=a", log: "panic: conflicting environment variable is shadowed: ETCD_NAME\n"}
	check("a flag and a variable", u.retest(t), "gone false", "not both: --name in "+unitFile+" and ETCD_NAME in /etc/etcd.env")

	u = failedUnit{variables: "ETCD_LISTEN_PEER_URLS=http://192.0.2.9:2380", isChanged: true,
		log: "panic: listen tcp 192.0.2.9:2380: bind: cannot assign requested address\n"}
	check("an address", u.retest(t), "gone false", "ETCD_LISTEN_PEER_URLS in /etc/etcd.env")
	u.variables = "ETCD_LISTEN_PEER_URLS=http://192.0.2.1:2380"
	check("another address", u.retest(t), "gone true")
}

func TestAnUnknownFailureCountsUntilTheSettingsHaveChanged(t *testing.T) {
	check := ruletest.Phrases(t)
	u := failedUnit{log: "panic: something new\n"}
	check("nothing has changed", u.retest(t), "gone false")
	u.isChanged = true
	check("a file has changed", u.retest(t), "gone true")
	u.log = "ready to serve client requests\n" + u.log
	check("it had started with its settings", u.retest(t), "gone false")
}

func TestALimitIsNamedWithItsFileUntilItHasChanged(t *testing.T) {
	check := ruletest.Phrases(t)
	const timedOutSilently = "etcd.service: start operation timed out. Terminating.\n"
	const timedOut = "etcd Version: 3.4.23\n" + timedOutSilently
	const killed = "etcd.service: Main process exited, code=killed, status=9/KILL\n"
	const oomKill = killed + "etcd.service: Failed with result 'oom-kill'.\n"
	const again = "etcd.service: Scheduled restart job\nStarting etcd.service...\n"
	for directive, log := range map[string]string{
		"TimeoutStartSec=1": timedOut,
		"MemoryMax=8M":      oomKill,
		"MemoryLimit=8M":    killed + again + killed,
		"LimitNOFILE=100":   "panic: file descriptor limit of etcd process is too low\n",
		"LimitFSIZE=1M":     "panic: file too large\n",
		"LimitAS=1G":        "panic: cannot allocate memory\n",
		"TasksMax=3":        "fatal error: newosproc\n",
	} {
		u := failedUnit{log: log, directives: "[Service]\n" + directive, properties: SystemdUnit{"MemoryMax": "8388608"}}
		check(directive, u.retest(t), "gone false", directive+" in "+dropIn, "unblock units")
		u.isChanged = true
		check(directive+" has changed", u.retest(t), "gone true")
		u.properties["NeedDaemonReload"] = "yes"
		check(directive+" before a reload", u.retest(t), "gone false")
	}

	u := failedUnit{log: "panic: too many open files\n", isChanged: true, properties: SystemdUnit{"LimitNOFILE": "120"}}
	check("it is still too low", u.retest(t), "gone false")
	check("the default timeout", failedUnit{log: timedOut}.retest(t), "gone false", "TimeoutStartSec in "+unitFile)
	check("no timeout", failedUnit{log: timedOut, directives: "TimeoutStartSec=0"}.retest(t), "gone true")
	u = failedUnit{log: timedOutSilently, properties: SystemdUnit{"TimeoutStartUSec": "1min 30s"}}
	check("it may have waited for a quorum", u.retest(t), "no cause")
	u.properties["TimeoutStartUSec"] = "20ms"
	check("it had no time to say anything", u.retest(t), "gone false")
	check("the host was short of memory", failedUnit{log: oomKill}.retest(t), "no cause")
	check("one kill", failedUnit{log: killed, directives: "MemoryMax=8M", properties: SystemdUnit{"MemoryMax": "8"}}.retest(t), "no cause")
	check("a loop", failedUnit{log: timedOut + again, runs: true}.retest(t), "times out")
	check("a loop with a new limit", failedUnit{log: timedOut + again, runs: true, isChanged: true}.retest(t), "no cause")
}

func TestDeniedDataIsUsableOnlyAfterAChangeThatAllowsIt(t *testing.T) {
	for name, c := range map[string]struct {
		denied, changed, usable string
		want                    bool
	}{
		"it was allowed":      {denied: "/data/member/snap/db", changed: "/data", usable: "yes", want: true},
		"it is still denied":  {denied: "/data/member/snap/db", changed: "/data"},
		"a sandbox denies it": {denied: "/data/member/snap/db", usable: "yes"},
		"another file":        {denied: "/data.key", changed: "/data", usable: "yes"},
	} {
		s := &Server{DataDir: "/data", unit: SystemdUnit{}}
		s.HasDir = true
		s.Cause = cause.Cause{Kind: cause.Permission, Line: "open " + c.denied + ": permission denied"}
		s.retestCause(t.Context(), &ruletest.Host{Prints: map[string]string{"-newerct": c.changed, "-writable": c.usable}})
		if s.CauseIsGone != c.want {
			t.Errorf("%s: gone: %t", name, s.CauseIsGone)
		}
	}
}

func TestAChangeCountsOnlyAfterAKnownStart(t *testing.T) {
	testenv.NeedsLinux(t, "it runs the find of GNU")
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	journal := filepath.Join(dir, "journalctl")
	longAgo := time.Unix(1, 0)
	tomorrow := strconv.FormatInt(time.Now().Add(24*time.Hour).Unix(), 10)
	s := &Server{unit: SystemdUnit{}}
	for entry, want := range map[string]bool{"1000.5 host systemd[1]: Starting": true, tomorrow + ".0 host": false, "": false} {
		// The old time of modification is that of a copy which was moved back.
		testenv.Must(t, testenv.WriteProgram(journal, []byte("#!/bin/sh\nprintf %s '"+entry+"'"), 0o700), os.Chtimes(journal, longAgo, longAgo))
		for _, file := range []string{journal, filepath.Join(dir, "removed.d", "removed.conf")} {
			if got := s.hasChanged(t.Context(), testenv.Host{}, lastStart, file); got != want {
				t.Errorf("%s after %q: got %t, want %t", file, entry, got, want)
			}
		}
	}
}
