package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/shlex"
)

// mostCalls is how many commands and file transfers a recovery may need. Connections and requests to agents don't count, and
// neither do the renewals of locks, because their number depends on how long things take.
const mostCalls = 120

// hostCall is a line of package calllog.
type hostCall struct {
	host, kind, callers string
	arguments           []string
}

// recoverWithFewCalls recovers the first three machines from a lost quorum, and checks the calls until the new cluster serves.
func (s *site) recoverWithFewCalls() {
	s.on("systemctl stop etcd; rm -r /var/lib/etcd/member", 1, 2)
	o := newOperator(s.t, "--inventory", s.without("machine4"))
	log := filepath.Join(o.dir, "calls")
	confirmed := o.command(o.plan("Rebuild the cluster from the data of machine3", "recover")[0]...)
	confirmed.Env = append(confirmed.Env, "ETCDRILL_TEST_CALLS="+log)
	if out, err := confirmed.CombinedOutput(); err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
	s.on("rm -r /var/lib/etcd/before-*", 1, 2, 3)

	calls := parseUntilServing(readAll(s.t, log))
	s.t.Logf("%d calls to hosts", len(calls))
	if len(calls) == 0 || len(calls) > mostCalls {
		s.t.Errorf("%d calls to hosts, want 1 to %d", len(calls), mostCalls)
	}
	for _, repeated := range findRepeats(calls) {
		s.t.Errorf("read again: %s", repeated)
	}
}

func (c hostCall) locks() bool { return strings.Contains(c.callers, "runLockScript") }

func (c hostCall) sharesJournal() bool {
	return c.kind == "put" && strings.HasSuffix(c.arguments[0], ".ndjson")
}

// parseUntilServing returns the calls up to the end of the step that starts the members, or none without such a step.
func parseUntilServing(log string) (calls []hostCall) {
	quoted := regexp.MustCompile(`"(\\.|[^"\\])*"`)
	hasStarted := false
	locked := map[string]bool{}
	for line := range strings.Lines(log) {
		fields := strings.Split(line, "\t")
		c := hostCall{host: fields[2], kind: fields[3], callers: fields[4]}
		for _, text := range quoted.FindAllString(fields[5], -1) {
			argument, _ := strconv.Unquote(text)
			c.arguments = append(c.arguments, argument)
		}
		switch {
		case hasStarted && c.sharesJournal():
			return calls
		case c.arguments[0] == "/process/start":
			hasStarted = true
		case c.kind == "dial", c.kind == "agent", locked[c.host+fields[5]]:
		default:
			locked[c.host+fields[5]] = c.locks()
			calls = append(calls, c)
		}
	}
	return nil
}

// findRepeats allows each command once before the lock, and in a step before and after the action. The second look reads when
// it opens the cluster, when it plans, and when it checks the next start. Clocks and CPU times are measured by two readings.
func findRepeats(calls []hostCall) (repeats []string) {
	randomMark := regexp.MustCompile(`[A-Z2-7]{26}`)
	measurement := regexp.MustCompile(`^date \+|nr_throttled`)
	isLocked := false
	step := map[string]int{} // by host
	times := map[string]int{}
	for _, c := range calls {
		isLocked = isLocked || c.locks()
		// The first step shares no journal.
		if c.sharesJournal() || step[c.host] == 0 && strings.Contains(c.callers, "(*SaveSurvivor).Steps") {
			step[c.host]++
		}
		allowed := 1
		switch {
		case step[c.host] > 0:
			allowed = 2
		case isLocked:
			allowed = 3
		}
		for _, command := range slices.DeleteFunc(splitCombined(c.arguments), measurement.MatchString) {
			key := fmt.Sprint(c.host, c.kind, isLocked, step[c.host], randomMark.ReplaceAllString(command, ""))
			if times[key]++; times[key] > allowed {
				repeats = append(repeats, fmt.Sprintf("%s, locked %t: …%q by %s", c.host, isLocked, command[max(0, len(command)-120):], c.callers))
			}
		}
	}
	return repeats
}

// splitCombined takes a call of hostfs.Together apart.
func splitCombined(argv []string) (commands []string) {
	if len(argv) < 3 || !strings.HasPrefix(argv[2], "{ said=") {
		return []string{strings.Join(argv, " ")}
	}
	words, _ := shlex.Split(strings.ReplaceAll(argv[2], "; } 2>&1 >&3", " END-OF-COMMAND"))
	for i, word := range words {
		if rest := words[i+1:]; word == "exec" {
			commands = append(commands, splitCombined(rest[:slices.Index(rest, "END-OF-COMMAND")])...)
		}
	}
	return commands
}
