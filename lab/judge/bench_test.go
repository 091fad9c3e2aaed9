package judge

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// BenchmarkReport measures `etcdrill report` of made-up runs, in a process of its own: its
// memory is that of judging and drawing together. Operations are those of clients and probes.
// The record also has the events of three watchers and the final read.
func BenchmarkReport(b *testing.B) {
	exe := filepath.Join(b.TempDir(), "etcdrill")
	if out, err := exec.Command("go", "build", "-o", exe, "../../cmd/etcdrill").CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	for _, c := range []struct {
		name string
		sim
	}{
		{"10k", sim{ops: 10_000, keys: 64}},
		{"100k", sim{ops: 100_000, keys: 64}},
		{"1M", sim{ops: 1_000_000, keys: 64}},
		{"10M", sim{ops: 10_000_000, keys: 64}},
		{"10M-few-keys-one-write-lost", sim{ops: 10_000_000, keys: 4, loses: true}},
		{"10M-many-keys", sim{ops: 10_000_000, keys: 1_000_000}},
	} {
		s := c.sim
		s.seed, s.clients, s.watchers, s.unknown, s.refused, s.probes = 7, 8, 3, 0.01, 0.01, true
		b.Run(c.name, func(b *testing.B) { benchReport(b, exe, s) })
	}
}

func benchReport(b *testing.B, exe string, s sim) {
	dir := b.TempDir()
	save(b, dir, s)
	info, err := os.Stat(lab.FindHistory(filepath.Join(dir, "history.jsonl")))
	if err != nil {
		b.Fatal(err)
	}
	used, most, n := time.Duration(0), int64(0), 0
	for b.Loop() {
		cmd := exec.Command(exe, "report", dir)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			b.Fatal(err)
		}
		var rep lab.Report
		if data, err := os.ReadFile(filepath.Join(dir, "report.json")); err != nil || json.Unmarshal(data, &rep) != nil {
			b.Fatalf("%v: %s", err, out)
		}
		if want := map[bool]lab.Verdict{false: lab.Pass, true: lab.Fail}[s.loses]; rep.Verdict != want || rep.Ops != s.ops {
			b.Fatalf("%d operations, %s: %s", rep.Ops, rep.Verdict, rep.Reason)
		}
		used += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		most = max(most, int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss))
		n++
	}
	// Processor time is what can be compared on a machine that does other things too.
	b.ReportMetric(float64(used.Microseconds())/float64(n)/float64(s.ops), "cpu-µs/operation")
	b.ReportMetric(float64(most)/(1<<10), "peak-MiB") // Linux counts in KiB
	b.ReportMetric(float64(info.Size())/float64(s.ops), "file-bytes/operation")
}

// save writes a run's directory.
func save(b testing.TB, dir string, s sim) {
	b.Helper()
	h, err := lab.NewHistory(filepath.Join(dir, "history.jsonl"), time.Now())
	if err != nil {
		b.Fatal(err)
	}
	s.play(func(op *lab.Op) { h.Add(*op) })
	if err := h.Close(); err != nil {
		b.Fatal(err)
	}
	f, err := os.Create(filepath.Join(dir, "events.ndjson"))
	if err != nil {
		b.Fatal(err)
	}
	j := lab.NewJournal(f, time.Now(), nil)
	j.Add(lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{ID: "bench", Drill: &lab.Drill{Name: "bench", Load: &lab.LoadSpec{Clients: s.clients, Keys: s.keys, Watch: true, Probe: 10 * time.Millisecond, Backoff: 10 * time.Millisecond}}}})
	j.Add(lab.Event{Kind: lab.EventEnd, Verdict: lab.Pass})
	if err := j.Close(); err != nil {
		b.Fatal(err)
	}
}

// A long history must fit into memory: here are the bytes of each operation, with the events
// of three watchers.
func TestHistoryIsSmall(t *testing.T) {
	ops := sim{seed: 1, ops: 50_000, clients: 8, keys: 64, watchers: 3, unknown: 0.01, refused: 0.01, probes: true}.history()
	h := NewRecord(ops).history
	size := len(h.parts)*partSize*48 + 4*(cap(h.returned)+cap(h.etcd)) + 12*cap(h.prev.at) + 12*cap(h.err.at)
	for _, w := range h.watchers {
		size += cap(w.log)
	}
	if each := size / 50_000; each > 75 {
		t.Errorf("%d bytes for each operation", each)
	}
	if len(h.beginnings) > 100 {
		t.Errorf("%d beginnings of texts", len(h.beginnings))
	}
}
