package lab_test

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestOnlyALabsOwnDataMayBeDestroyed(t *testing.T) {
	hosts := &lab.Direct{Inventory: "my hosts", Unit: "events"}
	endpoints := &lab.Direct{Endpoints: []string{"a:1", "b:1"}}
	for name, c := range map[string]struct {
		adopt                 *lab.Adopt
		flag                  string
		write, files, destroy bool
	}{
		"lab":       {flag: "--lab x", write: true, files: true, destroy: true},
		"read-only": {adopt: &lab.Adopt{Name: "prod"}, flag: "--lab x", files: true},
		"confirmed": {adopt: &lab.Adopt{Name: "prod", Confirmed: "prod"}, flag: "--lab x", write: true, files: true},
		"hosts":     {adopt: &lab.Adopt{Direct: hosts}, flag: "--inventory 'my hosts' --unit events", files: true},
		"endpoints": {adopt: &lab.Adopt{Direct: endpoints}, flag: "--endpoints a:1,b:1"},
	} {
		cluster := &lab.Cluster{ID: "x", Spec: lab.Spec{Adopt: c.adopt}}
		got := cluster.Spec.Target()
		if got.CanWrite != c.write || got.CanReadFiles != c.files || got.CanDestroy != c.destroy || cluster.TargetFlag() != c.flag {
			t.Errorf("%s: %s: %+v", name, cluster.TargetFlag(), got)
		}
		if err := got.CheckStep(&lab.Step{Kind: "break", Name: "wipe"}); (err == nil) != c.destroy {
			t.Errorf("%s: a permanent step: %v", name, err)
		}
	}
}

// Each such line must be revisited for each new way to name a cluster.
func TestFewLinesAskForTheKindOfTarget(t *testing.T) {
	const most = 75
	mayAsk := []string{"cmd/etcdrill/internal/cli", "drivers", "lab/gate"}
	asks := regexp.MustCompile(`\.Is(Adopted|Direct|ReadOnly|EndpointsOnly|Found)\(\)|\.(Adopt|Direct)(; \w+)? [!=]= nil|` +
		`:= [\w.]+\.Cluster\.Adopt$|([!=]=|case) (\w+\.)?By(Hosts|Nodes|Endpoints)\b`)
	// A cause has a method IsFound too.
	isOther := regexp.MustCompile(`^\s*//|(?i:cause|failure).*\.IsFound\(\)`)

	var lines []string
	root := os.DirFS("..")
	err := fs.WalkDir(root, ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (slices.Contains(mayAsk, file) || file != "." && strings.HasPrefix(file, ".")):
			return fs.SkipDir
		case !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(root, file)
		for i, line := range strings.Split(string(source), "\n") {
			if asks.MatchString(line) && !isOther.MatchString(line) {
				lines = append(lines, fmt.Sprintf("%s:%d: %s", file, i+1, strings.TrimSpace(line)))
			}
		}
		return err
	})
	t.Logf("%d lines:\n%s", len(lines), strings.Join(lines, "\n"))
	if err != nil || len(lines) == 0 || len(lines) > most {
		t.Errorf("want 1 to %d lines; ask lab.Target what can be done instead (%v)", most, err)
	}
}
