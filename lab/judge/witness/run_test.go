package witness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/shlex"
)

// run is a drill that the binary is running.
type run struct {
	driver              string
	home, out           string
	firstPipe, lastPipe string

	started time.Time
	output  bytes.Buffer
	exited  chan struct{}
}

// startRun starts a drill. If the test ends first, the run is interrupted and removes its lab.
func startRun(t *testing.T, d drill, seed int) *run {
	home := t.TempDir()
	r := &run{driver: d.driver, home: home, out: t.ArtifactDir(), exited: make(chan struct{}), started: time.Now(),
		firstPipe: filepath.Join(home, "first"), lastPipe: filepath.Join(home, "last")}
	must(t, syscall.Mkfifo(r.firstPipe, 0o600))
	must(t, syscall.Mkfifo(r.lastPipe, 0o600))
	file := filepath.Join(r.out, "witness.yaml")
	must(t, os.WriteFile(file, []byte(d.format(r.firstPipe, r.lastPipe)), 0o600))

	cmd := r.command(t.Context(), "run", file, "--allow-commands", "--seed", fmt.Sprint(seed), "--out", r.out)
	cmd.Stdout, cmd.Stderr = &r.output, &r.output
	must(t, cmd.Start())
	go func() {
		_ = cmd.Wait() // A drill that loses writes fails, and the report says so.
		close(r.exited)
	}()
	t.Cleanup(func() { <-r.exited })
	return r
}

func (r *run) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Getenv("ETCDRILL_BINARY"), append(args, "--driver", r.driver)...)
	cmd.Env = append(os.Environ(), "ETCDRILL_HOME="+r.home, "TZ=UTC")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd
}

// awaitStep waits until the drill reads from a pipe. The drill continues when the result is closed.
func (r *run) awaitStep(t *testing.T, pipe string) *os.File {
	for {
		if f, err := os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0); err == nil {
			return f
		}
		select {
		case <-r.exited:
			t.Fatalf("the drill ended early:\n%s", &r.output)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// findRecord returns the directory of the run, whose name is also that of its lab.
func (r *run) findRecord(t *testing.T) string {
	dirs, err := filepath.Glob(filepath.Join(r.out, "witness-*"))
	if len(dirs) != 1 {
		t.Fatalf("want one run, got %v: %v", dirs, err)
	}
	return dirs[0]
}

// readEnv returns the variables with which a user would point etcdctl at the lab.
func (r *run) readEnv(t *testing.T) map[string]string {
	out, err := r.command(t.Context(), "env", "--lab", filepath.Base(r.findRecord(t))).Output()
	must(t, err)
	words, err := shlex.Split(string(out))
	must(t, err)
	env := map[string]string{}
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		env[name] = value
	}
	return env
}

func (r *run) awaitReport(t *testing.T) report {
	<-r.exited
	return readReport(t, r.findRecord(t))
}

func readReport(t *testing.T, dir string) (rep report) {
	data, err := os.ReadFile(filepath.Join(dir, "report.json"))
	must(t, err)
	must(t, json.Unmarshal(data, &rep))
	return rep
}

// judgeAgain returns the report of a copy of the record, whose drill expects the limits.
func (r *run) judgeAgain(t *testing.T, limits []limit) report {
	dir := filepath.Join(r.out, "with-limits")
	must(t, os.CopyFS(dir, os.DirFS(r.findRecord(t))))
	must(t, os.Remove(filepath.Join(dir, "report.json")))
	file := filepath.Join(dir, "events.ndjson")
	events, err := os.ReadFile(file)
	must(t, err)
	head, rest, _ := bytes.Cut(events, []byte("\n"))
	must(t, os.WriteFile(file, slices.Concat(replaceExpectations(t, head, limits), []byte("\n"), rest), 0o600))

	out, _ := r.command(t.Context(), "report", dir).CombinedOutput() // It fails, because half of the limits are broken.
	if _, err := os.Stat(filepath.Join(dir, "report.json")); err != nil {
		t.Fatalf("the record got no new report:\n%s", out)
	}
	return readReport(t, dir)
}

// replaceExpectations changes the first event of a record, which has the drill.
func replaceExpectations(t *testing.T, head []byte, limits []limit) []byte {
	var event map[string]any
	decoder := json.NewDecoder(bytes.NewReader(head))
	decoder.UseNumber()
	must(t, decoder.Decode(&event))
	var encoded []map[string]any
	for _, l := range limits {
		encoded = append(encoded, l.encode())
	}
	event["run"].(map[string]any)["drill"].(map[string]any)["Expect"] = encoded
	changed, err := json.Marshal(event)
	must(t, err)
	return changed
}
