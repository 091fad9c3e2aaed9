package judge

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// ReadLog returns the messages in the saved log of a member, in the time of a run that began at started.
// It keeps only fields that hold no keys or values. A lab that did not come up has no logs.
func (r *Run) ReadLog(member string, started time.Time) (lines []lab.LogLine) {
	if r.dir == "" {
		return nil
	}
	data, err := os.ReadFile(filepath.Join(r.dir, "nodes", filepath.Base(member), "etcd.log"))
	if err != nil {
		return nil
	}
	ahead := r.Metrics.ClockAhead(member)
	for text := range strings.Lines(string(data)) {
		text = strings.Trim(text, "\x00\r\n")
		line, stamp := parseLogLine(text)
		isPanic := strings.HasPrefix(text, "panic: ") || strings.HasPrefix(text, "fatal error: ")
		switch {
		case !stamp.IsZero():
			line.At = stamp.Sub(started).Seconds() - ahead
		case isPanic && len(lines) > 0: // Go prints no time.
			line = lab.LogLine{At: lines[len(lines)-1].At, Level: "panic", Text: strings.TrimPrefix(text, "panic: ")}
		default:
			continue
		}
		line.Member = member
		line.Text = oneLine(line.Text)
		lines = append(lines, line)
	}
	return lines
}

var (
	consoleLine = regexp.MustCompile(`^(\S+)\t([a-z]+)\t(?:\S+\t){1,2}([^\t{][^\t]*)(?:\t(\{.*))?$`)
	// etcd 3.4 writes this by default. It has no time zone, and is taken as UTC.
	capnslogLine = regexp.MustCompile(`^([0-9-]{10}) ([0-9:.]+) ([CEWNID]) \| [^ ]+: (.*)`)
	quotedText   = regexp.MustCompile(`".*"`)
)

// logFields are the fields of a line that a report shows.
type logFields struct {
	TS, Level, Msg, Error, Took, Alarm string

	Peer string `json:"remote-peer-id"`
	Late string `json:"exceeded-duration"`
}

// parseLogLine returns a zero time for a line in none of etcd's formats.
func parseLogLine(text string) (lab.LogLine, time.Time) {
	var f logFields
	object := text
	if m := consoleLine.FindStringSubmatch(text); m != nil {
		f = logFields{TS: m[1], Level: m[2], Msg: m[3]}
		object = m[4]
	} else if m := capnslogLine.FindStringSubmatch(text); m != nil {
		levels := map[string]string{"C": "fatal", "E": "error", "W": "warn", "N": "info", "I": "info", "D": "debug"}
		f = logFields{TS: m[1] + "T" + m[2] + "Z", Level: levels[m[3]], Msg: quotedText.ReplaceAllString(m[4], `"…"`)}
	}
	_ = json.Unmarshal([]byte(object), &f) // A field of another type leaves the rest intact.

	line := lab.LogLine{Level: f.Level, Text: f.describe()}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700"} {
		if stamp, err := time.Parse(layout, f.TS); err == nil {
			return line, stamp
		}
	}
	return line, time.Time{}
}

func (f logFields) describe() string {
	text := f.Msg
	for _, detail := range [][2]string{{", took ", f.Took}, {", late by ", f.Late}, {", peer ", f.Peer}, {": ", f.Alarm}, {": ", f.Error}} {
		words, value := detail[0], detail[1]
		if d, err := time.ParseDuration(value); err == nil {
			value = lab.FormatSeconds(d.Seconds(), "")
		}
		if value != "" {
			text += words + value
		}
	}
	return text
}
