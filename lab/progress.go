package lab

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// ProgressInterval is the time between two notes about a long task.
const ProgressInterval = 10 * time.Second

// task is work whose progress is shown. It travels in the context, so that the code that moves
// the data can report to it without knowing what the data is for.
type task struct {
	cluster  *Cluster
	describe atomic.Pointer[func() string]
	waiting  atomic.Pointer[func() string] // see Until
	subtasks atomic.Int32                  // while one runs, it speaks instead
}

type taskKey struct{}

// ShowProgress notes every ten seconds that a task is still running, with what ReportProgress
// said last, until stop is called. While the data is small, it speaks only of what Until waits for.
// what is in the imperative, like the name of a step.
func (e *Env) ShowProgress(ctx context.Context, host, what string) (_ context.Context, stop func()) {
	t, start, stopped := &task{cluster: e.Cluster}, time.Now(), make(chan struct{})
	outer, _ := ctx.Value(taskKey{}).(*task)
	if outer != nil {
		outer.subtasks.Add(1)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(ProgressInterval); ; {
			select {
			case <-stopped:
				return
			case <-tick:
			}
			if t.waiting.Load() != nil || t.subtasks.Load() == 0 && e.dataSize() > 0 {
				text := fmt.Sprintf("%s: %s (%s)", what, t.state(), time.Since(start).Round(time.Second))
				e.Journal.Add(Event{Kind: EventProgress, Host: host, Text: text})
			}
		}
	})
	return context.WithValue(ctx, taskKey{}, t), func() {
		close(stopped)
		running.Wait()
		if outer != nil {
			outer.subtasks.Add(-1)
		}
	}
}

func (t *task) state() string {
	if waiting := t.waiting.Load(); waiting != nil {
		return (*waiting)()
	}
	text := ""
	if describe := t.describe.Load(); describe != nil {
		text = (*describe)()
	}
	return cmp.Or(text, "still running")
}

// report sets what the task of ctx says about itself, if there is one.
func report(ctx context.Context, describe func() string) {
	if t, ok := ctx.Value(taskKey{}).(*task); ok {
		t.describe.Store(&describe)
	}
}

// reportWait tells the task of ctx, if there is one, why it waits. With nil it doesn't any more.
func reportWait(ctx context.Context, what string, why error) {
	t, ok := ctx.Value(taskKey{}).(*task)
	if !ok {
		return
	}
	if why == nil {
		t.waiting.Store(nil)
		return
	}
	line, _, _ := strings.Cut(why.Error(), "\n")
	describe := func() string { return fmt.Sprintf("waiting for %s: %.160s", what, StripInternals(line)) }
	t.waiting.Store(&describe)
}

// reportOffset reports how much of a file was read, while it is open. Counting in a reader
// would hide the file from hosts that copy files faster than streams.
func reportOffset(ctx context.Context, f *os.File) {
	report(ctx, func() string {
		at, err := f.Seek(0, io.SeekCurrent)
		info, statErr := f.Stat()
		if err != nil || statErr != nil {
			return ""
		}
		return fmt.Sprintf("%d of %d MB", at/megabyte, info.Size()/megabyte)
	})
}

const megabyte = 1_000_000

// ReportProgress tells the task of ctx, if there is one, how far it is. A total of 0 is unknown.
func ReportProgress(ctx context.Context, done, total int64, unit string) {
	report(ctx, func() string {
		switch {
		case total == 0:
			return fmt.Sprintf("%d %s", done, unit)
		case done < total:
			return fmt.Sprintf("%d of %d %s", done, total, unit)
		}
		return "" // the task has gone on to something else
	})
}

// CountBytes returns a writer that discards what it gets, and reports the amount as the progress of
// the task of ctx. Timeouts grow with it, so a large download doesn't run into one while data
// keeps coming. A total of 0 is unknown.
func CountBytes(ctx context.Context, total int64) io.Writer {
	return &byteCounter{ctx: ctx, total: total}
}

type byteCounter struct {
	ctx         context.Context
	done, total int64
}

func (c *byteCounter) Write(p []byte) (int, error) {
	before := c.done
	c.done += int64(len(p))
	if t, ok := c.ctx.Value(taskKey{}).(*task); ok && c.done/megabyte > before/megabyte {
		t.cluster.ExpectData(max(c.done, c.total))
		ReportProgress(c.ctx, c.done/megabyte, c.total/megabyte, "MB")
	}
	return len(p), nil
}
