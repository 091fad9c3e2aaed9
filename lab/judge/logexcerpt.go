package judge

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	mostLogLines = 5
	// logMargin widens the time of a failure, in seconds: a cause comes before it, and a slow request is logged when it ends.
	logMargin = 0.5
)

// relevance orders the lines of a log by how much they are likely to explain.
type relevance int

const (
	routineLine relevance = iota
	symptomLine
	warningLine
	causeLine
	fatalLine
)

var (
	causeMessage = regexp.MustCompile(`slow fdatasync|sync duration|send out heartbeat|became leader|lost leader|stepped down|` +
		`scheduled compaction|defragmenting|alarm raised|space exceeded|received signal|forcing restart|` +
		`(applying|sending database) snapshot|peer became inactive|clock drift|leadership transfer starting`)
	symptomMessage = regexp.MustCompile(`higher term|starting a new election|starting (an )?etcd server|TCP streaming|dropped internal Raft`)
	// routineMessage matches warnings that every start, stop or slow request brings.
	routineMessage = regexp.MustCompile(`^request stats|^trace\[|rejected connection.*EOF|grpc: |not recommended|deprecated|simple token|` +
		`file permission|Server closed|server closed|use of closed network|^stopp(ed|ing) `)
	numbers = regexp.MustCompile(`[0-9a-f]*[0-9][0-9a-f.]*(?:[µm]?s\b)?`)
)

func findRelevance(l lab.LogLine) relevance {
	isWarning := l.Level != "info" && l.Level != "debug"
	switch {
	case l.Level == "fatal" || l.Level == "panic":
		return fatalLine
	case causeMessage.MatchString(l.Text):
		return causeLine
	case symptomMessage.MatchString(l.Text):
		return symptomLine
	case isWarning && !routineMessage.MatchString(l.Text):
		return warningLine
	}
	return routineLine
}

// readLogs returns the lines of all members in order, with names instead of member IDs.
func (c *evaluation) readLogs() (all []lab.LogLine) {
	var pairs []string
	for name, changes := range c.story.roles.Members {
		for _, state := range changes {
			const shortestID = 12 // A shorter one could be a part of any number.
			if len(state.ID) >= shortestID && !slices.Contains(pairs, state.ID) {
				pairs = append(pairs, state.ID, name)
			}
		}
	}
	names := strings.NewReplacer(pairs...)
	for _, m := range c.story.members {
		for _, line := range c.run.ReadLog(m.Name, c.story.started) {
			line.Text = names.Replace(line.Text)
			all = append(all, line)
		}
	}
	slices.SortStableFunc(all, func(a, b lab.LogLine) int { return cmp.Compare(a.At, b.At) })
	return all
}

// chooseLogLines returns the most relevant lines of a time, in order. Of lines that differ only in numbers, it takes the first.
func (c *evaluation) chooseLogLines(when lab.Span) (lines []lab.LogLine) {
	if c.log == nil {
		c.log = c.readLogs()
	}
	from := max(when.Start-logMargin, c.story.upAt)
	index := map[string]int{}
	for _, line := range c.log {
		if line.At < from || line.At > when.End+logMargin {
			continue
		}
		isInMargin := line.At < when.Start || line.At > when.End
		if isInMargin && when.End-when.Start > 2*logMargin && findRelevance(line) < causeLine {
			continue // A long failure has enough symptoms of its own.
		}
		pattern := numbers.ReplaceAllString(line.Text, "")
		if i, isKnown := index[pattern]; isKnown {
			lines[i].Similar++
			continue
		}
		index[pattern] = len(lines)
		lines = append(lines, line)
	}
	lines = slices.DeleteFunc(lines, func(l lab.LogLine) bool { return findRelevance(l) == routineLine })
	slices.SortStableFunc(lines, func(a, b lab.LogLine) int { return cmp.Compare(findRelevance(b), findRelevance(a)) })
	lines = lines[:min(len(lines), mostLogLines)]
	slices.SortStableFunc(lines, func(a, b lab.LogLine) int { return cmp.Compare(a.At, b.At) })
	return lines
}
