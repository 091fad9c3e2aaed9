package root

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/docs"
	"github.com/etcdrill/etcdrill/reports"
)

// Pages fit a terminal, and their links lead to files.
func TestTopics(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)#:]+)\)`)
	for _, topic := range topics() {
		var out bytes.Buffer
		if err := reports.Manual(&out, []byte(topic.text()), reports.Options{}, topic.link); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(out.String()) {
			if topic.name == "found" && strings.HasPrefix(line, "    ") {
				continue // scripts to copy
			}
			if n := len([]rune(strings.TrimRight(line, "\n"))); n > 80 {
				t.Errorf("help %s: %d columns: %s", topic.name, n, line)
			}
		}
		file := filepath.Join("../../../..", topic.file)
		if _, err := os.Stat(file); err != nil {
			t.Errorf("help %s: %v", topic.name, err)
		}
		for _, m := range link.FindAllStringSubmatch(topic.text(), -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(file), m[1])); err != nil {
				t.Errorf("help %s: a link leads nowhere: %v", topic.name, err)
			}
		}
	}
}

// The page about the environment has every variable that the code names.
func TestEnvironmentPage(t *testing.T) {
	page, err := docs.Pages.ReadFile("environment.md")
	if err != nil {
		t.Fatal(err)
	}
	name := regexp.MustCompile(`"(ETCDRILL_[A-Z_]+)`)
	found := 0
	for _, dir := range []string{"../../../../cmd/etcdrill", "../../../../drivers", "../../../../lab", "../../../../reports"} {
		err := filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if d.Name() == "drivertest" || d.Name() == "labtest" {
				return fs.SkipDir // for tests alone
			}
			if filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
				return nil
			}
			source, err := os.ReadFile(file)
			for _, m := range name.FindAllSubmatch(source, -1) {
				found++
				if !bytes.Contains(page, append([]byte("`"), append(m[1], '`')...)) {
					t.Errorf("%s: environment.md lacks %s", file, m[1])
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < 8 {
		t.Errorf("found %d variables only", found)
	}
}
