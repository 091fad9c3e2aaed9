package backup

import (
	"runtime"
	"testing"
)

// Some network filesystems refuse to sync a directory, as /proc does. A store works there too.
func TestStoreWhereDirectoriesCannotBeSynced(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it needs /proc")
	}
	if err := directory("/proc/self").remove(t.Context(), "gone-already.db"); err != nil {
		t.Error(err)
	}
}
