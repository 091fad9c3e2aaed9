package raftlines

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// fakeMember is a log and the clock of its host.
type fakeMember struct {
	lab.Host
	lab.Service

	mu    sync.Mutex
	log   string
	ahead time.Duration
	err   error
}

func (m *fakeMember) Log(_ context.Context, n int) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return []byte(m.log[max(0, len(m.log)-n):]), m.err
}

func (m *fakeMember) Run(context.Context, lab.Cmd) (lab.Output, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return lab.Output{Stdout: fmt.Appendf(nil, "%.3f\n", float64(time.Now().Add(m.ahead).UnixMilli())/1e3)}, nil
}

func (m *fakeMember) win(term int) {
	m.log += formatJSON(time.Now().Add(m.ahead), fmt.Sprint("a became leader at term ", term)) + "\n"
}

// tailElections lets a member win term 1 before it is followed, term 2 after 8 s and term 3 after 16 s, right after a change.
func tailElections(ctx context.Context, change func(*fakeMember)) (journaled []string) {
	m := &fakeMember{ahead: 2 * time.Second}
	m.win(1)
	journal := lab.NewJournal(nil, time.Now(), func(e lab.Event) {
		text := e.Kind
		if e.Raft != nil {
			text = fmt.Sprintf("term %d at %gs", e.Raft.Term, math.Round(e.T-e.Seconds))
		}
		journaled = append(journaled, text)
	})
	ctx, cancel := context.WithTimeout(ctx, 19*time.Second)
	defer cancel()
	for term, before := range map[int]func(*fakeMember){2: func(*fakeMember) {}, 3: change} {
		time.AfterFunc(time.Duration(term-1)*8*time.Second, func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			before(m)
			m.win(term)
		})
	}
	NewTailer(&lab.Node{Name: "m1", Host: m, Etcd: lab.Etcd{Service: m}}, journal).Run(ctx, lab.Spec{})
	return journaled
}

func TestTailerJournalsEachNewLineOnceOrAGap(t *testing.T) {
	const second, third = "term 2 at 8s", "term 3 at 16s"
	flood := func(bytes int) func(*fakeMember) {
		return func(m *fakeMember) { m.log += strings.Repeat("x", bytes) + "\n" }
	}
	for name, c := range map[string]struct {
		change func(*fakeMember)
		want   []string
	}{
		"clock stepped ahead": {func(m *fakeMember) { m.ahead += 10 * time.Second }, []string{second, third}},
		"clock stepped back":  {func(m *fakeMember) { m.ahead -= 10 * time.Second }, []string{second, third}},
		"many other lines":    {flood(longestTail / 2), []string{second, third}},
		"too many":            {flood(longestTail), []string{second, lab.EventLogGap, third}},
		"log rotated":         {func(m *fakeMember) { m.log = "" }, []string{second, lab.EventLogGap, third}},
		"end of log lost":     {func(m *fakeMember) { m.log = m.log[:len(m.log)/2] }, []string{second, lab.EventLogGap, third}},
		"host lost":           {func(m *fakeMember) { m.err = errors.New("no route") }, []string{second, lab.EventLogGap}},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := tailElections(t.Context(), c.change); !slices.Equal(got, c.want) {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
