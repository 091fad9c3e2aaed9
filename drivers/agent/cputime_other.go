//go:build !linux

package agent

import (
	"errors"
	"time"
)

func readCPUTime(int) (time.Duration, error) { return 0, errors.New("a CPU limit needs Linux") }
