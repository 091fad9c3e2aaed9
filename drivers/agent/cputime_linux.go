package agent

import (
	"time"

	"golang.org/x/sys/unix"
)

// readCPUTime returns what all threads of a process have used. /proc has that only in steps of 10 ms.
func readCPUTime(pid int) (time.Duration, error) {
	const schedulerClock = 2
	clock := int32(^pid<<3 | schedulerClock) // This is what clock_getcpuclockid returns.
	var used unix.Timespec
	err := unix.ClockGettime(clock, &used)
	return time.Duration(used.Nano()), err
}
