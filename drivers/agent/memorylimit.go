package agent

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	// memorySample is the time between two looks at the memory of a process.
	memorySample = 5 * time.Millisecond
	// restartSample is the time between two looks for a new process. On a host each of them runs a command.
	restartSample = 100 * time.Millisecond
)

// memoryLimiter is a Program that is killed when it exceeds a memory limit, as in a cgroup, but without privileges.
type memoryLimiter struct {
	Program

	mu    sync.Mutex
	limit *memoryLimit // the last one, which is kept when it is lifted; nil: there never was one
}

type memoryLimit struct {
	owner  string
	bytes  int64
	usage  memoryUsage // guarded by memoryLimiter.mu
	cancel context.CancelFunc
	done   chan struct{}
}

// memoryUsage is what a limit has seen and done. It is an alias, so that a fault can declare the same type without importing a driver.
type memoryUsage = struct {
	IsLimited bool  // The limit has not been lifted.
	Peak      int64 // bytes
	Kills     int
	IsDown    bool // The limit has killed the last process, and no other has been started.
}

func (l *memoryLimiter) current() *memoryLimit {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limit
}

func (l *memoryLimiter) read(owner string) memoryUsage {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limit == nil || l.limit.owner != owner {
		return memoryUsage{}
	}
	return l.limit.usage
}

// update changes the usage of the last limit, if there is one.
func (l *memoryLimiter) update(change func(*memoryUsage)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limit != nil {
		change(&l.limit.usage)
	}
}

// lift returns when the limit kills no more. The limit may be nil.
func (m *memoryLimit) lift() {
	if m != nil {
		m.cancel()
		<-m.done
	}
}

// set replaces the limit of an owner. With 0 bytes there is none.
func (l *memoryLimiter) set(ctx context.Context, owner string, bytes int64) error {
	if old := l.current(); old != nil && old.owner == owner {
		old.lift()
	}
	if bytes <= 0 {
		return nil
	}
	state, err := l.State(ctx)
	if err != nil {
		return err
	}
	if state.PID <= 0 {
		return lab.ErrNotRunning
	}
	if _, err := readMemory(state.PID); err != nil {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limit != nil && l.limit.usage.IsLimited {
		return errors.New("another fault already limits it. Heal that one first")
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l.limit = &memoryLimit{owner: owner, bytes: bytes, usage: memoryUsage{IsLimited: true}, cancel: cancel, done: make(chan struct{})}
	go l.follow(ctx, l.limit)
	return nil
}

// follow limits one process of the program after the other.
func (l *memoryLimiter) follow(ctx context.Context, limit *memoryLimit) {
	defer close(limit.done)
	for ctx.Err() == nil {
		if state, err := l.State(ctx); err == nil && state.Running && state.PID > 0 {
			l.enforce(ctx, limit.bytes, state.PID)
		}
		_ = lab.Sleep(ctx, restartSample)
	}
	l.update(func(u *memoryUsage) { u.IsLimited = false })
}

// enforce limits a process until it ends, or ctx does.
func (l *memoryLimiter) enforce(ctx context.Context, bytes int64, pid int) {
	process, err := os.FindProcess(pid)
	if err != nil {
		return
	}
	defer func() { _ = process.Release() }()

	for ctx.Err() == nil {
		used, err := readMemory(pid)
		if err != nil {
			return
		}
		isKilled := used > bytes && process.Kill() == nil
		l.update(func(u *memoryUsage) {
			u.Peak, u.IsDown = max(u.Peak, used), isKilled
			if isKilled {
				u.Kills++
			}
		})
		if isKilled {
			l.awaitEnd(ctx, pid)
			return
		}
		time.Sleep(memorySample)
	}
}

// awaitEnd waits until a killed process is gone, even if the limit is lifted meanwhile. Freeing much memory takes a
// while. Until then the process would be killed and counted again, and a heal would not start a new one.
func (l *memoryLimiter) awaitEnd(ctx context.Context, pid int) {
	const longest = 10 * time.Second
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), longest)
	defer cancel()
	_ = lab.Until(ctx, "the end of the process", func(ctx context.Context) error {
		state, err := l.State(ctx)
		if err == nil && state.Running && state.PID == pid {
			return errors.New("it is still running")
		}
		return err
	})
}

func (l *memoryLimiter) Start(ctx context.Context) error {
	l.update(func(u *memoryUsage) { u.IsDown = false })
	return l.Program.Start(ctx)
}
