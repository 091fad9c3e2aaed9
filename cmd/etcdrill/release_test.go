package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/root"
	"github.com/etcdrill/etcdrill/docs"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/scenarios"
)

// What the releases promised is in testdata/release, and these tests hold it. docs/contributing/releasing.md lists the promises.

var record = flag.Bool("record", false, "before a release: write down what it promises, unless an older promise is broken")

// The drills of the releases are still valid. Those of 89cdfa45 are the same as those of a6a4ab95.
func TestDrillsOfReleases(t *testing.T) {
	counts := map[string]int{"350a14c": 282, "0dc0aab": 320, "82ffc7a": 335, "a6a4ab95": 337, "aa81ae3d": 342, "07886423": 342}
	for release, count := range counts {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			checkDrills(t, release, count)
		})
	}
}

func checkDrills(t *testing.T, release string, count int) {
	packed, err := os.Open(releaseFile("drills-" + release + ".txtar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	unpacked, err := gzip.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	files, err := io.ReadAll(unpacked)
	if err != nil {
		t.Fatal(err)
	}
	files = bytes.ReplaceAll(files, []byte("do: upgrade\n    to-dir:"), []byte("do: upgrade\n    to:")) // a step of the changelog
	drills, catalog := txtar.Parse(files).Files, engine.NewCatalog()
	for _, f := range drills {
		was, err := drill.Parse(f.Name, f.Data, catalog, drill.FillVariables(f.Data))
		if err != nil {
			t.Errorf("a drill that was valid is refused: %v", err)
			continue
		}
		wasMerged := strings.HasPrefix(was.Name, "overload-") // The changelog has the step.
		if _, err := scenarios.Find(was.Name); err != nil && !wasMerged {
			t.Error(err)
		}
	}
	if len(drills) < count {
		t.Errorf("looked at %d drills only", len(drills))
	}
}

func releaseFile(name string) string { return filepath.Join("testdata", "release", name) }

// TestCommandsOfReleases looks for each command of the last release, with its arguments
// and flags. One that goes on purpose leaves commands.txt, and gets a step in docs/changelog.md.
func TestCommandsOfReleases(t *testing.T) {
	file := releaseFile("commands.txt")
	old, err := os.ReadFile(file)
	if err != nil && !*record {
		t.Fatal(err)
	}
	root := newCommands(io.Discard)
	for line := range strings.Lines(string(old)) {
		was := strings.Split(strings.TrimSpace(line), "  ")
		path := strings.Fields(was[0])[1:]
		c, rest, err := root.Find(path)
		if err != nil || len(rest) > 0 {
			t.Errorf("the command %q is gone", was[0])
			continue
		}
		now := describeCommand(c)
		for _, w := range was[1:] {
			if !slices.Contains(now, w) && !slices.Contains(now, strings.TrimSuffix(w, required)) && !takesAnyText(c, w) {
				t.Errorf("%s took %s before, and does not any more. It takes: %s", was[0], w, strings.Join(now, "  "))
			}
		}
		for _, n := range now {
			if strings.HasSuffix(n, required) && !slices.Contains(was, n) {
				t.Errorf("%s works no longer without %s", was[0], n)
			}
		}
	}
	if !*record || t.Failed() {
		return
	}
	var b bytes.Buffer
	eachCommand(root, func(c *cobra.Command) {
		if !c.IsAdditionalHelpTopicCommand() {
			fmt.Fprintln(&b, strings.Join(append([]string{c.CommandPath()}, describeCommand(c)...), "  "))
		}
	})
	if err := os.WriteFile(file, b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// takesAnyText tells that a flag which had choices is no longer limited to them.
func takesAnyText(c *cobra.Command, was string) bool {
	name, choice, _ := strings.Cut(strings.TrimPrefix(was, "--"), "=")
	flag := c.Flags().Lookup(name)
	if flag == nil {
		return false
	}
	value, isField := flag.Value.(*cli.FieldValue)
	return isField && len(value.OneOf) == 0 && value.Type() == "text" && !strings.HasSuffix(choice, "?")
}

// required ends the flags that must be given.
const required = " (required)"

// describeCommand lists what a command takes: numbers of arguments, flags that may be
// given as arguments, and flags with their types and choices.
func describeCommand(c *cobra.Command) []string {
	var out []string
	for n := range 5 {
		if c.Args == nil || c.Args(c, make([]string, n)) == nil {
			out = append(out, fmt.Sprint(n))
		}
	}
	for i, word := range strings.Fields(c.Use)[1:] {
		if name := strings.ToLower(strings.Trim(word, "[]")); c.Flags().Lookup(name) != nil {
			out = append(out, fmt.Sprintf("%d=--%s", i+1, name))
		}
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		text := "--" + f.Name + "=" + f.Value.Type()
		if f.NoOptDefVal != "" {
			text += "?"
		}
		if strings.HasSuffix(f.Usage, required) {
			text += required
		}
		out = append(out, text)
		if f.Shorthand != "" {
			out = append(out, "-"+f.Shorthand)
		}
		if v, ok := f.Value.(*cli.FieldValue); ok {
			for _, choice := range v.OneOf {
				out = append(out, "--"+f.Name+"="+choice)
			}
		}
	})
	return out
}

// compareOutput wants the keys that the last release printed with -o json.
func compareOutput(command, output string) error {
	file := releaseFile("output.txt")
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	now, err := listKeys([]byte(output))
	if err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	at := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, command+"  ") })
	if at >= 0 {
		if err := lacksNone(strings.Fields(lines[at][len(command):]), now); err != nil {
			return err
		}
	}
	if !*record || len(now) == 0 {
		return nil
	}
	line := command + "  " + strings.Join(now, " ")
	if at >= 0 {
		lines[at] = line
	} else {
		lines = append(lines, line)
	}
	return os.WriteFile(file, []byte(strings.TrimSpace(strings.Join(lines, "\n"))+"\n"), 0o644)
}

func lacksNone(old, now []string) error {
	for _, key := range old {
		if !slices.Contains(now, key) {
			return fmt.Errorf("the key %s is gone, which programs of users may read. There is: %s", key, strings.Join(now, " "))
		}
	}
	return nil
}

// wantKeys OLD NEW wants all keys of one JSON file in another one.
func wantKeys(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: keys OLD NEW")
	}
	old, err := listKeys([]byte(ts.ReadFile(args[0])))
	ts.Check(err)
	now, err := listKeys([]byte(ts.ReadFile(args[1])))
	ts.Check(err)
	ts.Check(lacksNone(old, now))
}

// listKeys lists the keys of JSON with the keys above them, such as members[].name.
func listKeys(data []byte) ([]string, error) {
	var v any
	if err := json.Unmarshal(data, &v); err != nil {
		return nil, err
	}
	found := map[string]bool{}
	var look func(path string, v any)
	look = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for key, inner := range v {
				found[path+"."+key] = true
				look(path+"."+key, inner)
			}
		case []any:
			for _, inner := range v {
				look(path+"[]", inner)
			}
		}
	}
	look("", v)
	return slices.Sorted(maps.Keys(found)), nil
}

// Scripts of users tell by the exit code how a run ended.
func TestExitCodesOfReleases(t *testing.T) {
	for want, reports := range map[int][]*lab.Report{
		0:   {{Verdict: lab.Pass}, {Verdict: lab.Skipped}},
		1:   {{Verdict: lab.Fail}, {Verdict: lab.Error}},
		3:   {{Verdict: lab.Skipped}},
		4:   {{Verdict: lab.Inconclusive}, {Verdict: lab.Pass, Left: []string{"a process"}}},
		5:   {{Verdict: lab.Pass, Left: []string{"a process"}}},
		130: {{Verdict: lab.Error, Interrupted: true}, {Verdict: lab.Fail}},
	} {
		if got := drills.ExitCode(reports); got != want {
			t.Errorf("exit code %d, want %d", got, want)
		}
	}
	if got := root.Run([]string{"nosuch"}, io.Discard, io.Discard); got != 2 {
		t.Errorf("exit code %d for wrong usage, want 2", got)
	}
}

// Each environment variable of the releases is still described, and still read.
func TestVariablesOfReleases(t *testing.T) {
	page, err := docs.Pages.ReadFile("environment.md")
	if err != nil {
		t.Fatal(err)
	}
	code := strings.Join(slices.Collect(maps.Values(readSources(t))), "")
	for _, name := range []string{"ETCDRILL_DRIVER", "ETCDRILL_INVENTORY", "ETCDRILL_LAB", "ETCDRILL_OUT", "ETCDRILL_HOME", "ETCDRILL_BINARY", "ETCDRILL_ETCD_MIRROR",
		"ETCDRILL_KUBE_INDEX", "ETCDRILL_KUBE_MIRROR", "ETCDRILL_KIND_CONFIG", "ETCDRILL_LINKS", "KUBEBUILDER_ASSETS", "NO_COLOR", "CLICOLOR_FORCE"} {
		if !bytes.Contains(page, []byte("`"+name+"`")) || !strings.Contains(code, `"`+name+`"`) {
			t.Errorf("%s: expected in environment.md and in the code", name)
		}
	}
}
