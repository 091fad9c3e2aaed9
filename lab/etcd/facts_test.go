package etcd_test

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// TestFacts ties the codes that comments cite to the rows of facts.md, and the
// rows to the drills and tests that show them. Users never read a code.
func TestFacts(t *testing.T) {
	const root = "../.."
	code := regexp.MustCompile(`\bF[CEF][1-9][0-9]?\b`)
	cited, shows := map[string]string{}, map[string]bool{} // code to a file that cites it; drills and tests
	err := filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if strings.HasPrefix(d.Name(), ".") && file != root {
				return filepath.SkipDir
			}
			return nil
		}
		if !slices.Contains([]string{".go", ".md", ".sh", ".yaml"}, filepath.Ext(file)) || d.Name() == "facts.md" {
			return nil
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		for _, c := range code.FindAllString(string(text), -1) {
			cited[c] = file
		}
		told := ""
		switch drill, _ := filepath.Match(root+"/scenarios/*/*.yaml", file); {
		case drill:
			shows[strings.TrimSuffix(d.Name(), ".yaml")] = true
			told = regexp.MustCompile(`(?m)^\s*#.*`).ReplaceAllString(string(text), "")
		case strings.HasSuffix(file, "_test.go"):
			for _, f := range regexp.MustCompile(`(?m)^func (Test\w+)\(`).FindAllStringSubmatch(string(text), -1) {
				shows[f[1]] = true
			}
		case strings.HasSuffix(file, ".go") && code.Match(text):
			told = literals(text)
		}
		for _, c := range code.FindAllString(told, -1) {
			t.Errorf("%s: users read %s: say the fact instead", file, c)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	page := testenv.ReadFile(t, "../../docs/facts.md")
	rows := map[string]bool{}
	for line := range strings.Lines(string(page)) {
		cells := strings.Split(strings.TrimSpace(line), "|")
		if len(cells) < 2 || !code.MatchString(cells[1]) {
			continue
		}
		c := strings.TrimSpace(cells[1])
		if len(cells) != 7 || rows[c] {
			t.Errorf("%s: want one row with five cells, got %q", c, line)
			continue
		}
		rows[c] = true
		if cited[c] == "" {
			t.Errorf("%s is cited nowhere: delete its row", c)
		}
		for _, name := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cells[5], -1) {
			if !shows[name[1]] {
				t.Errorf("%s: there is no drill or test %s", c, name[1])
			}
		}
	}
	for _, c := range slices.Sorted(maps.Keys(cited)) {
		if !rows[c] {
			t.Errorf("%s cites %s, which has no row in facts.md", cited[c], c)
		}
	}
}

// literals are the strings in a Go file, one on a line.
func literals(src []byte) string {
	var s scanner.Scanner
	files := token.NewFileSet()
	s.Init(files.AddFile("", files.Base(), len(src)), src, nil, 0)
	var out strings.Builder
	for {
		switch _, tok, text := s.Scan(); tok {
		case token.EOF:
			return out.String()
		case token.STRING:
			out.WriteString(text + "\n")
		}
	}
}
