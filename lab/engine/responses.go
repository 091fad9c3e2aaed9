package engine

import (
	"maps"
	"slices"
	"sync"

	"github.com/etcdrill/etcdrill/lab"
)

// responseLog has each member's last answer to a check, which may have asked hundreds of times.
type responseLog struct {
	mu       sync.Mutex
	byMember map[string]lab.Event
}

// collectResponses prepares one call of a check that is about a request.
func (c *checkRun) collectResponses(e *lab.Env) {
	if c.session.showsResponses && slices.Contains([]string{"writes", "reads", "value", "quorum"}, c.step.Name) {
		c.responses.byMember = map[string]lab.Event{}
		e.OnResponse = c.responses.add
	}
}

func (l *responseLog) add(member, request, response string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byMember[member] = lab.Event{Kind: lab.EventResponse, Host: member, Name: request, Text: response}
}

func (l *responseLog) journal(j *lab.Journal) {
	for _, member := range slices.Sorted(maps.Keys(l.byMember)) {
		j.Add(l.byMember[member])
	}
}
