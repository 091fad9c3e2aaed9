// Command runtests finds tests by what they need, and runs each of them once.
//
//	runtests 'PACKAGES' [FLAG OF go test...]
//
// Among the packages, needs=WORD stands for the tests with that word in their //test:needs line, and lacks=WORD leaves
// those out. It is a failure if a test that was chosen so is skipped, or if a skipped test waits for a target that wouldn't find it.
//
// It prints a line for each package and the output of what has failed. With -v it prints all output.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: runtests 'PACKAGES' [FLAG OF go test...]")
		os.Exit(2)
	}

	r := &runner{root: ".", flags: os.Args[2:], all: os.Getenv("ALL") != "", out: os.Stdout}
	if err := r.run(strings.Fields(os.Args[1])); err != nil {
		fmt.Fprintln(os.Stderr, "runtests:", err)
		os.Exit(1)
	}
}

type runner struct {
	root  string // of the module
	flags []string
	all   bool
	out   io.Writer

	needs  needs
	chosen []testID
}

func (r *runner) run(words []string) error {
	packages, err := r.choose(words)
	if err != nil {
		return err
	}

	// go test gives everything after a flag that it doesn't know to the tests, so packages come first.
	cmd := exec.Command("go", slices.Concat([]string{"test", "-json"}, packages, r.flags)...)
	cmd.Dir = r.root
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	res := &results{out: r.out, verbose: slices.Contains(r.flags, "-v"), tests: map[testID]*result{}}
	unread := res.read(events)
	ended := cmd.Wait()
	res.summarize()
	return errors.Join(unread, ended, res.checkRan(r.chosen, r.all), res.checkClaimed(r.needs))
}

// choose turns needs= and lacks= into packages and flags.
func (r *runner) choose(words []string) (packages []string, err error) {
	r.needs, err = readNeeds(r.root)
	if err != nil {
		return nil, err
	}

	for _, word := range words {
		switch key, need, _ := strings.Cut(word, "="); key {
		case "needs":
			r.chosen = r.needs.find(need, r.all)
			if len(r.chosen) == 0 {
				return nil, fmt.Errorf("no test needs %s", need)
			}
			packages = append(packages, listPackages(r.chosen)...)
			r.flags = append(r.flags, "-run", matchAny(r.chosen))
		case "lacks":
			r.flags = append(r.flags, "-skip", matchAny(r.needs.find(need, true)))
		default:
			packages = append(packages, word)
		}
	}
	return packages, nil
}
