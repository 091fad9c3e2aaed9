package hunt

import (
	"bufio"
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hunt/model"
)

// Record is what a run has recorded, as far as a hunt needs it.
type Record struct {
	Report *lab.Report
	Events []lab.Event
	Logs   map[string][]byte // of the members, by name
}

// signs are what judges and checks say about wrong data, the gravest first. Whatever else a run may
// complain about, such as a time limit, is no finding.
var signs = []lab.Sign{
	lab.SignUnreadable, lab.SignMembersDiffer, lab.SignMemberList, lab.SignCorruptAlarm, lab.SignStepLost, lab.SignCompactedRead,
	lab.SignLost, lab.SignResurrected, lab.SignAppliedTwice, lab.SignSameRevision, lab.SignRevisionsBack, lab.SignNotLinearizable,
	lab.SignWatchWrong, lab.SignWatchUnasked, lab.SignWatchMissing, lab.SignWatchOrder, lab.SignWatchTwice,
}

// FindSigns says what is wrong in a run, the gravest first. Runs with the same first sign probably show
// the same bug.
func FindSigns(r Record) []string {
	found := listSigns(r)
	if len(found) > 0 && slices.ContainsFunc(r.Events, func(e lab.Event) bool { return lostRename.MatchString(e.Text) }) {
		return []string{string(lab.SignRenameLost)} // any damage may follow from that
	}
	return found
}

var lostRename = regexp.MustCompile(`^the power cut lost .*the rename of \S+ to db\b`)

func listSigns(r Record) []string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(r.Logs)) {
		if place := findPanic(r.Logs[name]); place != "" {
			found = append(found, "panic in "+place)
		}
	}
	slices.Sort(found)
	if r.Report == nil || r.Report.Verdict != lab.Fail { // the judge doubts the rest, for example on a slow machine
		return slices.Compact(found)
	}
	seen := map[lab.Sign]bool{}
	for _, e := range r.Events {
		if e.Kind == lab.EventDone && e.Verdict == lab.Fail {
			seen[orAlarm(e.Sign, e.Error)] = true
		}
	}
	for _, f := range slices.Concat(r.Report.Lost, r.Report.Findings) {
		seen[f.Sign] = true
	}
	for _, s := range slices.Concat(signs, model.Signs()) {
		if seen[s] {
			found = append(found, string(s))
		}
	}
	return slices.Compact(found)
}

// orAlarm is the sign of a failure. Any request may fail for a CORRUPT alarm, which only etcd's own words tell.
func orAlarm(sign lab.Sign, text string) lab.Sign {
	if sign == "" && strings.Contains(text, rpctypes.ErrCorrupt.Error()) {
		return lab.SignCorruptAlarm
	}
	return sign
}

var (
	// frame is a function of etcd in the trace of a panic.
	frame = regexp.MustCompile(`^go\.etcd\.io/(\S+)\([^()]*\)$`)
	// reporter is a function that only raises the panic of its caller, or passes on that of a job.
	reporter = regexp.MustCompile(`\.(Panic|Panicf|Panicln|Fatal|Fatalf|Assert|Verify)$|/verify\.|/schedule\.\(\*fifo\)\.executeJob\.func1$`)
	major    = regexp.MustCompile(`/v\d+\.`)
)

// findPanic finds the function in which a member panicked, such as mvcc.(*store).restore. It is empty if
// the log has no panic.
func findPanic(log []byte) string {
	lines := bufio.NewScanner(bytes.NewReader(log))
	lines.Buffer(nil, lab.MaxLine)
	panicked := ""
	for lines.Scan() {
		line := lines.Text()
		switch {
		case panicked == "" && (strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")):
			panicked = "an unknown function"
		case panicked != "":
			m := frame.FindStringSubmatch(line)
			if m == nil || reporter.MatchString(m[1]) {
				continue
			}
			name := major.ReplaceAllString(m[1], ".")
			return name[strings.LastIndex(name, "/")+1:]
		}
	}
	return panicked
}

// logLine is a line of etcd's log.
type logLine struct {
	Time    string `json:"ts"`
	Message string `json:"msg"`
}

// readLog calls f with each line of a log that etcd has written by itself.
func readLog(log []byte, f func(logLine)) {
	for line := range bytes.Lines(log) {
		var l logLine
		if len(line) > 0 && line[0] == '{' && json.Unmarshal(line, &l) == nil && l.Message != "" {
			f(l)
		}
	}
}
