package teach

import (
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// The budget for a lab of three members. An idle one takes about 56 MB and 4 % of a core.
const (
	labMemory   = 200 << 20
	labsPerCore = 8
)

// CountLabs says how many labs of students this machine carries. A quarter of the memory is for other programs.
func CountLabs() int {
	labs := runtime.NumCPU() * labsPerCore
	if memory := readMemory(); memory > 0 {
		labs = min(labs, int(memory/4*3/labMemory))
	}
	return max(1, labs)
}

// readMemory reads how many bytes of memory this machine has; 0 if that is not known.
func readMemory() uint64 {
	if text, err := os.ReadFile("/proc/meminfo"); err == nil {
		words := strings.Fields(string(text))
		if i := slices.Index(words, "MemTotal:"); i >= 0 && i+1 < len(words) {
			kilobytes, _ := strconv.ParseUint(words[i+1], 10, 64)
			return kilobytes << 10
		}
	}
	out, err := exec.Command("sysctl", "-n", "hw.memsize").Output() // macOS
	if err != nil {
		return 0
	}
	memory, _ := strconv.ParseUint(strings.TrimSpace(string(out)), 10, 64)
	return memory
}
