package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

const module = "github.com/etcdrill/etcdrill/"

// testID names a test, or a package if name is empty.
type testID struct{ pkg, name string }

func (id testID) String() string {
	return strings.TrimSpace(strings.TrimPrefix(id.pkg, module) + " " + id.name)
}

type result struct {
	action  string // pass, fail or skip; empty if it never ended
	seconds float64
	output  strings.Builder
}

// event is a line of `go test -json`. Those of the compiler have no package.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// results collects what one `go test -json` says, and prints what a reader needs of it.
type results struct {
	out     io.Writer
	verbose bool
	tests   map[testID]*result
	order   []testID
}

func (res *results) read(from io.Reader) error {
	for events := json.NewDecoder(from); ; {
		var e event
		if err := events.Decode(&e); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("the output of go test: %w", err)
		}
		res.add(e)
	}
}

func (res *results) add(e event) {
	if res.verbose || e.Package == "" {
		fmt.Fprint(res.out, e.Output)
	}
	if e.Package == "" {
		return
	}

	id := testID{e.Package, e.Test}
	if res.tests[id] == nil {
		res.tests[id] = &result{}
		res.order = append(res.order, id)
	}
	t := res.tests[id]
	t.output.WriteString(e.Output)
	if !slices.Contains([]string{"pass", "fail", "skip"}, e.Action) {
		return
	}

	t.action, t.seconds = e.Action, e.Elapsed
	if id.name == "" && t.action != "skip" && !res.verbose {
		res.printPackage(id)
	}
}

func (res *results) printPackage(pkg testID) {
	if t := res.tests[pkg]; t.action == "pass" {
		fmt.Fprintf(res.out, "ok %7.1fs  %s\n", t.seconds, pkg)
		return
	}
	for _, id := range res.order {
		if id.pkg == pkg.pkg && id != pkg && res.tests[id].isFailure() {
			fmt.Fprint(res.out, res.tests[id].output.String())
		}
	}
	fmt.Fprint(res.out, res.tests[pkg].output.String())
}

func (t *result) isFailure() bool { return t.action == "fail" || t.action == "" }

// summarize names what has failed, and counts the tests.
func (res *results) summarize() {
	count := map[string]int{}
	for _, id := range res.order {
		t := res.tests[id]
		if t.isFailure() {
			fmt.Fprintln(res.out, "FAILED", id)
		}
		if id.name != "" {
			count[cmp.Or(t.action, "fail")]++
		}
	}
	fmt.Fprintf(res.out, "%d passed, %d failed, %d skipped\n", count["pass"], count["fail"], count["skip"])
}
