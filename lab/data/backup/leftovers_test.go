package backup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func TestOnlyFilesOfEndedProcessesAreLeftovers(t *testing.T) {
	root, temp := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temp)
	ended := exec.CommandContext(t.Context(), "true")
	store := filepath.Join(root, "clusters", "prod", "backups")
	testenv.Must(t, ended.Run(), os.MkdirAll(store, 0o700))

	orphan := fmt.Sprintf("%s.%s.%d.0", scratch, machine(), ended.Process.Pid)
	ofOtherMachine := fmt.Sprintf("%s.other.%d.0", scratch, ended.Process.Pid)
	for _, dir := range []string{temp, store} {
		for _, name := range []string{orphan, ofOtherMachine, newScratch(), "monday.db"} {
			testenv.Must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
	}
	want := []string{filepath.Join(temp, orphan), filepath.Join(store, orphan)}
	if got := ListLeftovers(root); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
