// Package raftlines reads the lines in which etcd logs its raft role, term, leader and votes.
//
// They are the only complete source. A status request misses what happens between two polls, and its term is that of
// the last applied entry. Parse turns text into events, and a Tailer puts a running member's events into a journal.
package raftlines

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strconv"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Line is an event and when it was logged.
type Line struct {
	lab.RaftEvent
	// Time is by the host's clock. It is zero in etcd 3.4's text format, which has neither a zone nor fractions of a second.
	Time time.Time
	// IsVote says that the line belongs to an election, and changes no role, term or leader.
	IsVote bool
}

// The patterns are anchored, because other lines quote what clients have sent.
var (
	consoleFormat = regexp.MustCompile(`^(\S+)\t(?:info|warn)\t(?:\S+\t){1,2}([^\t]+)$`)
	textFormat    = regexp.MustCompile(`^(?:raft[0-9/]{10} [0-9:]{8} (?:INFO|WARN)|[0-9-]{10} [0-9:.]+ [IW] \| raft): (.+)$`)

	becameRole  = regexp.MustCompile(`^([0-9a-f]+) became (follower|pre-candidate|candidate|leader) at term (\d+)$`)
	foundLeader = regexp.MustCompile(`^raft\.node: ([0-9a-f]+) (?:elected leader|changed leader from \w+ to) ([0-9a-f]+) at term (\d+)$`)
	lostLeader  = regexp.MustCompile(`^raft\.node: ([0-9a-f]+) lost leader \w+ at term (\d+)$`)
	started     = regexp.MustCompile(`^newRaft ([0-9a-f]+) \[peers: \[[0-9a-f,]*\], term: (\d+),`)
)

// Parse returns the events in a part of a log of etcd 3.4 or later. It skips all other lines, and an unfinished last one.
func Parse(log []byte) []Line {
	var lines []Line
	for text := range bytes.Lines(log) {
		mayMatch := bytes.Contains(text, []byte("term")) || bytes.Contains(text, []byte("stepped down"))
		if !mayMatch || !bytes.HasSuffix(text, []byte("\n")) {
			continue
		}
		stamp, message := splitLine(bytes.Trim(text, "\x00\r\n")) // A power cut may leave zeros in a file.
		if event, ok := parseMessage(message); ok {
			lines = append(lines, Line{RaftEvent: event, Time: parseTime(stamp)})
		} else if event, ok := parseVote(message); ok {
			lines = append(lines, Line{RaftEvent: event, Time: parseTime(stamp), IsVote: true})
		}
	}
	return lines
}

// splitLine returns the timestamp and the message of a line in any of etcd's formats.
func splitLine(line []byte) (stamp, message string) {
	var fields struct{ TS, Msg string }
	if json.Unmarshal(line, &fields) == nil {
		return fields.TS, fields.Msg
	}
	if m := consoleFormat.FindSubmatch(line); m != nil {
		return string(m[1]), string(m[2])
	}
	if m := textFormat.FindSubmatch(line); m != nil {
		return "", string(m[1])
	}
	return "", ""
}

func parseMessage(message string) (lab.RaftEvent, bool) {
	if m := becameRole.FindStringSubmatch(message); m != nil {
		return withTerm(lab.RaftEvent{Kind: lab.RaftKind(m[2]), Member: m[1]}, m[3])
	}
	if m := foundLeader.FindStringSubmatch(message); m != nil {
		return withTerm(lab.RaftEvent{Kind: lab.RaftFoundLeader, Member: m[1], Leader: m[2]}, m[3])
	}
	if m := lostLeader.FindStringSubmatch(message); m != nil {
		return withTerm(lab.RaftEvent{Kind: lab.RaftLostLeader, Member: m[1]}, m[2])
	}
	if m := started.FindStringSubmatch(message); m != nil {
		return withTerm(lab.RaftEvent{Kind: lab.RaftStarted, Member: m[1]}, m[2])
	}
	return lab.RaftEvent{}, false
}

func withTerm(event lab.RaftEvent, digits string) (lab.RaftEvent, bool) {
	term, err := strconv.ParseUint(digits, 10, 64)
	event.Term = term
	return event, err == nil
}

func parseTime(stamp string) time.Time {
	for _, layout := range []string{"2006-01-02T15:04:05Z0700", time.RFC3339} {
		if t, err := time.Parse(layout, stamp); err == nil {
			return t.UTC()
		}
	}
	return time.Time{}
}
