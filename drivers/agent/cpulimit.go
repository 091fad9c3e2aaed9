package agent

import (
	"context"
	"errors"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	// cpuPeriod is that of the kernel's limits for containers.
	cpuPeriod = 100 * time.Millisecond
	// cpuSample is the time between two looks at a process that has some of its quota left.
	cpuSample = 2 * time.Millisecond
)

// cpuLimiter is a Program whose CPU time can be limited as by a cgroup, but without privileges: when the process has used
// the quota of a period, it is stopped until the next one. These stops neither look like a pause, nor end one.
type cpuLimiter struct {
	Program

	mu       sync.Mutex
	limit    *cpuLimit // nil: none
	isPaused bool      // by Signal
}

type cpuLimit struct {
	owner   string
	quota   time.Duration // for each period
	periods periodCount   // guarded by cpuLimiter.mu
	cancel  context.CancelFunc
	done    chan struct{}
}

// periodCount includes the present period.
type periodCount struct{ All, Throttled int }

// lift returns when the process runs freely. The limit may be nil.
func (c *cpuLimit) lift() {
	if c != nil {
		c.cancel()
		<-c.done
	}
}

func (l *cpuLimiter) current() *cpuLimit {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limit
}

func (l *cpuLimiter) count(owner string) periodCount {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limit == nil || l.limit.owner != owner {
		return periodCount{}
	}
	return l.limit.periods
}

// set replaces the limit of an owner. With 0 cores there is none.
func (l *cpuLimiter) set(ctx context.Context, owner string, cores float64) error {
	if old := l.current(); old != nil && old.owner == owner {
		old.lift()
	}
	if cores <= 0 {
		return nil
	}
	state, err := l.Program.State(ctx)
	if err != nil {
		return err
	}
	if state.PID <= 0 {
		return lab.ErrNotRunning
	}
	if _, err := readCPUTime(state.PID); err != nil {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limit != nil {
		return errors.New("another fault already limits it. Heal that one first")
	}
	l.isPaused = state.Paused
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	quota := time.Duration(cores * float64(cpuPeriod))
	l.limit = &cpuLimit{owner: owner, quota: quota, periods: periodCount{All: 1}, cancel: cancel, done: make(chan struct{})}
	go l.follow(ctx, l.limit)
	return nil
}

// follow limits one process of the program after the other.
func (l *cpuLimiter) follow(ctx context.Context, limit *cpuLimit) {
	defer close(limit.done)
	for ctx.Err() == nil {
		if state, err := l.Program.State(ctx); err == nil && state.Running && state.PID > 0 {
			l.enforce(ctx, limit, state.PID)
		}
		_ = lab.Sleep(ctx, cpuPeriod)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit = nil
}

// enforce limits a process until it ends, or ctx does. What it uses beyond one quota is taken from the next.
func (l *cpuLimiter) enforce(ctx context.Context, limit *cpuLimit, pid int) {
	process, err := os.FindProcess(pid)
	if err != nil {
		return
	}
	defer func() { _ = process.Release() }()
	defer l.resume(process)

	used, err := readCPUTime(pid)
	allowed := used
	for err == nil && ctx.Err() == nil {
		end := time.Now().Add(cpuPeriod)
		allowed = min(allowed, used) + limit.quota
		if used < allowed {
			l.resume(process)
		}
		for err == nil && used < allowed && time.Now().Before(end) {
			time.Sleep(cpuSample)
			used, err = readCPUTime(pid)
		}
		isThrottled := err == nil && used >= allowed
		if isThrottled {
			err = errors.Join(process.Signal(syscall.SIGSTOP), lab.Sleep(ctx, time.Until(end)))
		}
		if err == nil {
			l.countPeriod(limit, isThrottled)
		}
	}
}

func (l *cpuLimiter) countPeriod(limit *cpuLimit, isThrottled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	limit.periods.All++
	if isThrottled {
		limit.periods.Throttled++
	}
}

func (l *cpuLimiter) resume(process *os.Process) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isPaused {
		_ = process.Signal(syscall.SIGCONT) // It may have ended.
	}
}

func (l *cpuLimiter) setPaused(isPaused bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isPaused = isPaused
}

func (l *cpuLimiter) Signal(ctx context.Context, name string) error {
	l.setPaused(name == "STOP")
	err := l.Program.Signal(ctx, name)
	if err != nil {
		l.setPaused(false)
	}
	return err
}

func (l *cpuLimiter) Stop(ctx context.Context) error {
	l.setPaused(false)
	return l.Program.Stop(ctx)
}

func (l *cpuLimiter) State(ctx context.Context) (lab.ServiceState, error) {
	l.mu.Lock()
	isOnlyThrottled := l.limit != nil && !l.isPaused
	l.mu.Unlock()
	state, err := l.Program.State(ctx)
	state.Paused = state.Paused && !isOnlyThrottled
	return state, err
}
