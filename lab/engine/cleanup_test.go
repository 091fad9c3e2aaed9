package engine_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/lab/engine"
)

func TestCleanupLogOpensTheLastFirst(t *testing.T) {
	dir := t.TempDir()
	l := engine.OpenCleanupLog(dir)
	for _, n := range []string{"a", "b", "c"} {
		if err := l.Add(engine.Cleanup{Name: n, Owner: n + "-1", Fault: "cut"}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.MarkDone("b-1"); err != nil {
		t.Fatal(err)
	}
	open, err := engine.OpenCleanupLog(dir).Pending() // as another process
	if err != nil || len(open) != 2 || open[0].Name != "c" || open[1].Name != "a" {
		t.Errorf("got %v, %v; want c, a", open, err)
	}
	if open, err := engine.OpenCleanupLog(filepath.Join(dir, "nowhere")).Pending(); err != nil || len(open) > 0 {
		t.Errorf("no log: got %v, %v; want nothing", open, err)
	}
}

// A full disk leaves half a line. The faults before it and after it can still be healed.
func TestCleanupLogAfterHalfALine(t *testing.T) {
	dir := t.TempDir()
	torn := `{"name":"first","owner":"a","fault":"crash","args":{}}` + "\n" + `{"name":"sec`
	if err := os.WriteFile(filepath.Join(dir, "cleanup.ndjson"), []byte(torn), 0o600); err != nil {
		t.Fatal(err)
	}
	log := engine.OpenCleanupLog(dir)
	if err := log.Add(engine.Cleanup{Name: "third", Owner: "c", Fault: "crash"}); err != nil {
		t.Fatal(err)
	}
	if open, err := log.Pending(); err != nil || len(open) != 2 || open[0].Name != "third" || open[1].Name != "first" {
		t.Errorf("got %+v, %v, want third and first", open, err)
	}
}
