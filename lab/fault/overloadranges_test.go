package fault

import (
	"strings"
	"testing"
)

func TestListsMustFitIntoMemory(t *testing.T) {
	const meminfo = "MemFree: 1 kB\nMemAvailable:    1048576 kB\n"
	if err := checkMemory(meminfo, 10<<20, 20); err != nil {
		t.Error(err)
	}
	if err := checkMemory(meminfo, 10<<20, 21); err == nil || !strings.Contains(err.Error(), "at most 20") {
		t.Errorf("got %v, want a refusal", err)
	}
}
