package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// directive stands above a test, and lists what it can run on. A word that ends with :all counts only with ALL=1.
const directive = "//test:needs "

// needs has the words of each test that has a directive.
type needs map[testID][]string

func readNeeds(root string) (needs, error) {
	all := needs{}
	err := fs.WalkDir(os.DirFS(root), ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "testdata"}, entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(file, "_test.go"):
			return nil
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, file), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err == nil {
			all.add(module+path.Dir(file), parsed)
		}
		return err
	})
	return all, err
}

func (n needs) add(pkg string, file *ast.File) {
	for _, declaration := range file.Decls {
		test, ok := declaration.(*ast.FuncDecl)
		if !ok || test.Doc == nil {
			continue
		}
		for _, comment := range test.Doc.List {
			if words, ok := strings.CutPrefix(comment.Text, directive); ok {
				n[testID{pkg, test.Name.Name}] = strings.Fields(words)
			}
		}
	}
}

// find lists the tests with a word.
func (n needs) find(word string, all bool) (tests []testID) {
	for id, words := range n {
		if slices.Contains(words, word) || all && slices.Contains(words, word+":all") {
			tests = append(tests, id)
		}
	}
	return tests
}

// listPackages puts cmd first, because it takes longest.
func listPackages(tests []testID) (packages []string) {
	for _, id := range tests {
		packages = append(packages, id.pkg)
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}

func matchAny(tests []testID) string {
	var names []string
	for _, id := range tests {
		names = append(names, id.name)
	}
	slices.Sort(names)
	return "^(" + strings.Join(names, "|") + ")$"
}

// checkRan refuses chosen tests that did not run, although what they need is there.
func (res *results) checkRan(chosen []testID, all bool) (err error) {
	for _, id := range chosen {
		t := res.tests[id]
		if t == nil {
			err = errors.Join(err, fmt.Errorf("%s did not run", id))
			continue
		}
		why := t.output.String()
		isExcused := strings.Contains(why, "optional: ") || !all && strings.Contains(why, "ALL=1")
		if t.action == "skip" && !isExcused {
			err = errors.Join(err, fmt.Errorf("%s was skipped where it must run:\n%s", id, why))
		}
	}
	return err
}

// checkClaimed refuses tests that wait for another target, which would not find them.
func (res *results) checkClaimed(n needs) (err error) {
	for _, id := range res.order {
		top, _, _ := strings.Cut(id.name, "/")
		if res.tests[id].action != "skip" {
			continue
		}

		why := res.tests[id].output.String()
		words := n[testID{id.pkg, top}]
		waits := strings.Contains(why, "make test-") || id.name == top && strings.Contains(why, "ALL=1")
		switch {
		case strings.Contains(why, "make test-labs") && !slices.Contains(words, "labs"):
			err = errors.Join(err, fmt.Errorf("%s waits for make test-labs: write `%slabs` above it", id, directive))
		case waits && words == nil:
			err = errors.Join(err, fmt.Errorf("%s runs nowhere: it is skipped, and has no %sline", id, directive))
		}
	}
	return err
}
