package evidence

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/etcdrill/etcdrill/lab"
)

// WriteMetrics atomically replaces file with one test of each series, for node_exporter's textfile collector.
// What the test did not measure is left out, and nothing is carried over from earlier tests.
func WriteMetrics(file string, tests ...lab.RestoreTest) error {
	// Renaming would replace /dev/null or /dev/stdout itself.
	if info, err := os.Lstat(file); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("can't write metrics to %s: it isn't a regular file; name a file that ends in .prom", file)
	}
	if err := lab.ReplaceFile(file, 0o644, formatMetrics(tests...), true); err != nil {
		// On a full disk, yesterday's success must not stand in for today's result. Missing metrics raise an alert.
		_ = syscall.Unlink(file)
		return fmt.Errorf("can't write metrics to %s: %w", file, err)
	}
	return nil
}

// formatMetrics puts the samples of each metric together, as the text format demands.
func formatMetrics(tests ...lab.RestoreTest) *bytes.Buffer {
	m := metrics{lines: map[string]string{}}
	for _, t := range tests {
		m.add(t)
	}
	var b bytes.Buffer
	for _, name := range m.names {
		b.WriteString(m.lines[name])
	}
	return &b
}

type metrics struct {
	names []string
	lines map[string]string
}

const prefix = "etcdrill_restore_test_"

func (m *metrics) describe(name, help string) {
	if m.lines[name] == "" {
		m.names = append(m.names, name)
		m.lines[name] = fmt.Sprintf("# HELP %s%s %s\n# TYPE %[1]s%[2]s gauge\n", prefix, name, help)
	}
}

func (m *metrics) sample(name string, value float64, labels ...string) {
	m.lines[name] += fmt.Sprintf("%s%s{%s} %s\n", prefix, name, strings.Join(labels, ","), strconv.FormatFloat(value, 'f', -1, 64))
}

func (m *metrics) add(t lab.RestoreTest) {
	source := formatLabel("source", t.Source)
	if t.Series != "" {
		source += "," + formatLabel("series", t.Series)
	}
	for _, g := range []struct {
		name, help string
		value      float64
		known      bool
	}{
		{"success", "1 if the last test passed, 0 after any other verdict.", oneIf(t.Verdict == lab.Pass), true},
		{"timestamp_seconds", "When the last test began.", float64(t.At.Unix()), true},
		{"snapshot_timestamp_seconds", "When the newest snapshot was taken, at the earliest.", float64(t.Taken.Unix()), !t.Taken.IsZero()},
		{"snapshot_bytes", "Size of the tested snapshot.", float64(t.Bytes), t.Bytes > 0},
		{"snapshot_keys", "Keys in the tested snapshot.", float64(t.Keys), t.Revision > 0},
		{"snapshot_revision", "Revision of the tested snapshot.", float64(t.Revision), t.Revision > 0},
		{"restore_seconds", "How long it took to fetch and restore the snapshot (RTO).", t.RestoreSeconds, t.RestoreSeconds > 0},
	} {
		if g.known {
			m.describe(g.name, g.help)
			m.sample(g.name, g.value, source)
		}
	}
	m.describe("verdict", "The verdict of the last test. fail: the backup is bad or missing. error: it could not be tested.")
	m.sample("verdict", 1, source, formatLabel("verdict", string(t.Verdict)))

	// A set, because node_exporter rejects a series that appears twice.
	checks := map[string]bool{}
	for _, c := range t.Checks {
		if c.Warning && c.Verdict == lab.Pass {
			c.Verdict = "warning"
		}
		checks[formatLabel("check", c.Name)+","+formatLabel("verdict", string(c.Verdict))] = true
	}
	m.describe("check", "The checks of the last test, with their verdicts. skipped: not checked.")
	for _, labels := range slices.Sorted(maps.Keys(checks)) {
		m.sample("check", 1, source, labels)
	}
}

// formatLabel doesn't use %q: the text format knows only these three escapes, and needs valid UTF-8.
func formatLabel(name, value string) string {
	return name + `="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(strings.ToValidUTF8(value, "\uFFFD")) + `"`
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
