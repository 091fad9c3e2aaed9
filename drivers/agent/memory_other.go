//go:build !linux

package agent

import "errors"

func readMemory(int) (int64, error) { return 0, errors.New("a memory limit needs Linux") }
