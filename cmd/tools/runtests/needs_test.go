package main

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestEveryNeedHasATarget(t *testing.T) {
	all, unparsed := readNeeds("../../..")
	makefile, unread := os.ReadFile("../../../Makefile")
	if err := errors.Join(unparsed, unread); err != nil || len(all) == 0 {
		t.Fatalf("%d tests, %v", len(all), err)
	}
	for id, words := range all {
		for _, word := range words {
			if !regexp.MustCompile(`(needs|lacks)=` + strings.TrimSuffix(word, ":all") + `[ ,)]`).Match(makefile) {
				t.Errorf("%s needs %s, which no target provides", id, word)
			}
		}
	}
}

func TestNoTestDropsOut(t *testing.T) {
	id := testID{"p", "TestAnyName"}
	skipped := func(why string) *results {
		res := &results{order: []testID{id}, tests: map[testID]*result{id: {action: "skip"}}}
		res.tests[id].output.WriteString(why)
		return res
	}
	marked := needs{id: {"docker", "vm:all"}}

	for what, c := range map[string]struct {
		err   error
		fails bool
	}{
		"skipped in its part": {skipped("no engine").checkRan(marked.find("docker", false), false), true},
		"not compiled":        {new(results).checkRan(marked.find("docker", false), false), true},
		"left to ALL":         {skipped("ALL=1 runs it").checkRan(marked.find("docker", false), false), false},
		"skipped with ALL":    {skipped("ALL=1 runs it").checkRan(marked.find("vm", true), true), true},
		"not chosen":          {skipped("no QEMU").checkRan(marked.find("vm", false), false), false},
		"without a directive": {skipped("make test-docker runs it").checkClaimed(nil), true},
		"not in test-labs":    {skipped("make test-labs runs it").checkClaimed(marked), true},
		"with one":            {skipped("make test-docker runs it").checkClaimed(marked), false},
	} {
		if (c.err != nil) != c.fails {
			t.Errorf("%s: %v", what, c.err)
		}
	}
}
