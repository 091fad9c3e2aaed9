package main

import (
	"runtime/pprof"
	"strings"
	"testing"
)

// findLeaks returns the stacks of the goroutines that wait for something which nobody can reach any more. A hunt runs thousands of
// drills in one process, so each one that a drill leaves adds up.
func findLeaks(t *testing.T) (stacks []string) {
	var profile strings.Builder
	failOn(t, pprof.Lookup("goroutineleak").WriteTo(&profile, 1))
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if strings.Contains(stack, "etcdrill/") {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}

func refuseLeaks(t *testing.T) {
	for _, stack := range findLeaks(t) {
		if !strings.Contains(stack, "TestALeakedGoroutineIsFound") {
			t.Errorf("a goroutine has leaked:\n%s", stack)
		}
	}
}

func TestALeakedGoroutineIsFound(t *testing.T) {
	go func() { <-make(chan struct{}) }()
	waitFor(t, "the leak to show", func() bool {
		return strings.Contains(strings.Join(findLeaks(t), ""), t.Name())
	})
}
