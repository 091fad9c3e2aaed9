package strace

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
)

// ConsentWord is the hidden first argument with which an executable is to call Consent.
const ConsentWord = "__traceable"

// NeedsConsent tells that this user may only trace processes that have agreed to it, as on Ubuntu.
func NeedsConsent() bool {
	scope, _ := os.ReadFile("/proc/sys/kernel/yama/ptrace_scope")
	return string(bytes.TrimSpace(scope)) == "1" && os.Geteuid() != 0
}

// Consent becomes a program that the descendants of its parent may trace. It returns an exit code only if that fails.
func Consent(argv []string) int {
	if len(argv) == 0 {
		fmt.Fprintln(os.Stderr, "expected a program")
		return 2
	}
	fmt.Fprintln(os.Stderr, "etcdrill:", execWithConsent(argv))
	return 127
}

// probeOwnChild traces a child of strace, which the kernel treats like a process that has consented.
func probeOwnChild(ctx context.Context) string {
	out, err := exec.CommandContext(ctx, "strace", "-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=1", "true").CombinedOutput()
	if err != nil {
		return fmt.Sprintf("tracing is not permitted here: %s: %s", err, bytes.TrimSpace(out))
	}
	return ""
}
