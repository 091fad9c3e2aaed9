package check

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// shortestRunID tells the ID of a run, which has the drill's name and a time, from the name of a kept lab, which may be any word.
const shortestRunID = 16

// startLine finds what etcd, in JSON or console format, and the programs of Kubernetes log first after each start.
// etcd 3.4 lacks that line, so the second group is its first one. Later versions log both.
var startLine = regexp.MustCompile(`((?:"msg":"|\t)Running: ["\t]|\] Version: v[0-9]|\] "Starting(?: Kubernetes Scheduler)?" version=|` +
	`\] "(?:Kubelet version|Version info)" )|((?:"msg":"|\t)configuring peer listeners)`)

// findStarts returns where each run of a process begins in its log.
func findStarts(log []byte) (starts []int) {
	followsFirstLine := false
	offset := 0
	for line := range bytes.Lines(log) {
		for _, match := range matchStarts(line) {
			isFirstLine := match[2] >= 0
			if isFirstLine || !followsFirstLine {
				starts = append(starts, offset+match[0])
			}
			followsFirstLine = isFirstLine
		}
		offset += len(line)
	}
	return starts
}

// matchStarts skips the lines that startLine can't match. That expression needs seconds for a long log, which count against `within`.
func matchStarts(line []byte) [][]int {
	for _, word := range []string{"Running: ", "Version", "version", "peer listeners"} {
		if bytes.Contains(line, []byte(word)) {
			return startLine.FindAllSubmatchIndex(line, -1)
		}
	}
	return nil
}

// hideLabNames removes the lab's name and directories from a log, because they contain the name of the drill.
// The directories stay if the pattern names one of them.
func hideLabNames(c *lab.Cluster, m *lab.Node, pattern string, log []byte) []byte {
	names := []string{c.Dir, m.Host.Dir()}
	if len(c.ID) >= shortestRunID {
		names = append(names, c.ID)
	}
	for _, name := range names {
		if len(name) > 1 && strings.Contains(pattern, name) {
			return log
		}
	}
	for _, name := range names {
		if len(name) > 1 {
			log = bytes.ReplaceAll(log, []byte(name), []byte("…"))
		}
	}
	return log
}

// matchesLog searches a log. A part of a JSON field's name doesn't count: etcd logs its settings at each start, so
// "corrupt" would always match "initial-corrupt-check".
func matchesLog(pattern string, log []byte) bool {
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllIndex(log, -1) {
		if !isPartOfFieldName(log, match[0], match[1]) {
			return true
		}
	}
	return false
}

func isPartOfFieldName(log []byte, from, to int) bool {
	const nameLetters = "abcdefghijklmnopqrstuvwxyz0123456789-_"
	before := bytes.TrimRight(log[:to], nameLetters)
	after := bytes.TrimLeft(log[to:], nameLetters)
	isInName := len(before) <= from && bytes.HasSuffix(before, []byte(`"`)) && bytes.HasPrefix(after, []byte(`":`))
	nameLength := len(log) - len(before) - len(after)
	return isInName && to-from < nameLength
}
