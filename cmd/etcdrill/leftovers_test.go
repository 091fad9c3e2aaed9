package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local"
)

// labelled finds processes that belong to a lab below home. Arguments don't count: a test that reads this
// machine as a host runs commands that name the data of every etcd on it.
func labelled(t *testing.T, home string) []string {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("looks into /proc")
	}
	procs, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, p := range procs {
		env, err := os.ReadFile(filepath.Join(p, "environ"))
		if err != nil {
			continue // gone, or somebody else's
		}
		cmdline, _ := os.ReadFile(filepath.Join(p, "cmdline"))
		if bytes.Contains(env, []byte("ETCDRILL_LAB=")) && bytes.Contains(env, []byte(home)) {
			out = append(out, fmt.Sprintf("%s %s", filepath.Base(p), bytes.ReplaceAll(cmdline, []byte{0}, []byte{' '})))
		}
	}
	return out
}

func TestOnlyProcessesOfItsOwnLabsCountAsLeft(t *testing.T) {
	ours, theirs := t.TempDir(), t.TempDir()
	start := func(home, reads string) int {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", "echo started; read -r line", "sh", reads)
		cmd.Env = []string{local.LabelLab + "=lab", local.LabelDir + "=" + home}
		_, inErr := cmd.StdinPipe()
		out, outErr := cmd.StdoutPipe()
		failOn(t, errors.Join(inErr, outErr, cmd.Start()))
		t.Cleanup(func() { _ = cmd.Wait() }) // The end of the test has killed it.
		_, err := bufio.NewReader(out).ReadString('\n')
		failOn(t, err)
		return cmd.Process.Pid
	}
	own := start(ours, theirs)
	start(theirs, ours)

	if left := labelled(t, ours); len(left) != 1 || !strings.HasPrefix(left[0], fmt.Sprint(own, " ")) {
		t.Errorf("found %q, want only process %d", left, own)
	}
}
