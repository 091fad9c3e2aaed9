package agent

import (
	"fmt"
	"os"
	"strings"
)

// readMemory returns the bytes of a process that the kernel can't reclaim. The pages of mapped files, such as etcd's
// database, don't count, because a cgroup drops them before it kills.
func readMemory(pid int) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	var bytes int64
	isFound := false
	for line := range strings.Lines(string(status)) {
		name, value, _ := strings.Cut(line, ":")
		if name != "RssAnon" && name != "VmSwap" {
			continue
		}
		var kib int64
		if _, err := fmt.Sscan(value, &kib); err != nil {
			return 0, fmt.Errorf("%s of process %d: %w", name, pid, err)
		}
		bytes += kib << 10
		isFound = isFound || name == "RssAnon"
	}
	if !isFound {
		return 0, fmt.Errorf("the kernel doesn't show the memory of process %d", pid)
	}
	return bytes, nil
}
