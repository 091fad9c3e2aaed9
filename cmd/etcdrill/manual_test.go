package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/shlex"
	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/root"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

const manual = "../../docs"

// helpOf is what a command line prints.
func helpOf(t *testing.T, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if code := root.Run(args, &out, &out); code != 0 {
		t.Fatalf("%q: exit code %d: %s", args, code, &out)
	}
	return out.String()
}

func TestGeneratedCommands(t *testing.T) {
	for _, variable := range []string{"ETCDRILL_DRIVER", "ETCDRILL_INVENTORY", "ETCDRILL_KIND_CONFIG", "ETCDRILL_OUT"} { // they are defaults
		t.Setenv(variable, "")
	}
	page := "# Commands\n\nMade from `--help` by `make generate`. The commands below `do`, `break` and `check` are the [steps](steps.md) of drills.\n\n```\n" + helpOf(t, "help", "all") + "```\n"
	eachCommand(newCommands(io.Discard), func(c *cobra.Command) {
		path := strings.Fields(c.CommandPath())[1:]
		if len(path) > 0 && !c.IsAdditionalHelpTopicCommand() && (len(path) == 1 || !slices.Contains([]string{"do", "break", "check"}, path[0])) {
			page += fmt.Sprintf("\n## %s\n\n```\n%s```\n", strings.Join(path, " "), helpOf(t, append(path, "--help")...))
		}
	})
	golden(t, manual+"/commands.md", []byte(page))
}

func listPages(t *testing.T) []string {
	t.Helper()
	pages, err := filepath.Glob(manual + "/*.md")
	if err != nil || len(pages) < 20 {
		t.Fatalf("%d pages, %v", len(pages), err)
	}
	forContributors, err := filepath.Glob(manual + "/contributing/*.md")
	if err != nil || len(forContributors) == 0 {
		t.Fatalf("no pages for contributors: %v", err)
	}
	pages = append(pages, forContributors...)
	return append(pages, "../../README.md", "../../CONTRIBUTING.md")
}

// Links lead to files, and to headings that these have.
func TestManualLinks(t *testing.T) {
	link, heading, other := regexp.MustCompile(`\]\(([^)#:]*)(#[^)]*)?\)`), regexp.MustCompile(`(?m)^#+ (.*)`), regexp.MustCompile(`[^a-z0-9 -]`)
	for _, page := range listPages(t) {
		for _, m := range link.FindAllStringSubmatch(readAll(t, page), -1) {
			file := page
			if m[1] != "" {
				file = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(file); err != nil {
				t.Errorf("%s: %v", page, err)
			} else if m[2] != "" && !slices.ContainsFunc(heading.FindAllStringSubmatch(readAll(t, file), -1), func(h []string) bool {
				return "#"+strings.ReplaceAll(other.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == m[2]
			}) {
				t.Errorf("%s: %s has no heading %s", page, file, m[2])
			}
		}
	}
}

// A block is ```console if it needs only this machine. Otherwise a word follows that says what it needs.
var (
	consoleBlock = regexp.MustCompile("(?ms)^```console(.*?)\n(.*?)^```")
	namedFile    = regexp.MustCompile("(?ms)^```yaml\n# (\\S+)\n(.*?)^```")
	typedLine    = regexp.MustCompile(`(?m)^\$ ((?:.*\\\n)*.*)`)
)

// whyNotRun explains the word after ```console. It is empty for an unknown word.
func whyNotRun(word string) string {
	switch word {
	case "docker", "kind", "kubeadm", "kubernetes", "ssh", "systemd":
		return "it needs containers, hosts or the programs of Kubernetes"
	case "endpoints", "files", "program", "s3", "snapshot":
		return "it needs something of the reader's own"
	case "browser":
		return "it waits for a person"
	case "long":
		return "it takes minutes"
	case "network":
		return "it downloads"
	}
	return ""
}

func TestManualSaysWhyABlockIsNotRun(t *testing.T) {
	for _, page := range listPages(t) {
		for _, block := range consoleBlock.FindAllStringSubmatch(readAll(t, page), -1) {
			word := strings.TrimSpace(block[1])
			if word != "" && whyNotRun(word) == "" {
				t.Errorf("%s: %q is no reason that whyNotRun knows", page, word)
			}
		}
	}
}

func TestManualCommandsExistWithTheirFlags(t *testing.T) {
	t.Parallel()
	for _, page := range listPages(t) {
		for _, block := range consoleBlock.FindAllStringSubmatch(readAll(t, page), -1) {
			for _, line := range typedLine.FindAllStringSubmatch(block[2], -1) {
				words, _ := shlex.Split(strings.ReplaceAll(line[1], "\\\n", ""))
				if len(words) < 2 || words[0] != "etcdrill" {
					continue
				}
				found, rest, err := newCommands(io.Discard).Find(words[1:])
				if err = cmp.Or(err, found.ParseFlags(rest)); err != nil || !found.HasParent() {
					t.Errorf("%s: %s: %v", page, line[1], err)
				}
			}
		}
	}
}

// joinRunnable makes a script of a page's commands that need only this machine.
func joinRunnable(text string) (script string) {
	for _, block := range consoleBlock.FindAllStringSubmatch(text, -1) {
		if block[1] != "" {
			continue
		}
		for _, line := range typedLine.FindAllStringSubmatch(block[2], -1) {
			script += line[1] + "\n"
		}
	}
	return script
}

// The commands in the manual work, in the order of their page.
//
//test:needs labs
func TestManualCommands(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	for _, page := range listPages(t) {
		text := readAll(t, page)
		script := joinRunnable(text)
		if script == "" || filepath.Dir(page) != manual {
			continue
		}
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			dir, home := t.TempDir(), t.TempDir()
			t.Cleanup(func() { removeLabs(t, home) })
			for _, file := range namedFile.FindAllStringSubmatch(text, -1) {
				if err := os.WriteFile(filepath.Join(dir, file[1]), []byte(file[2]), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			cmd := exec.Command("bash", "-ec", script)
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "ETCDRILL_HOME="+home, "ETCDRILL_DRIVER=", "ETCDRILL_LAB=")
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v:\n%s", err, out[max(0, len(out)-3000):])
			}
		})
	}
}

// What a new user sees first fits a screen.
func TestFirstScreens(t *testing.T) {
	for most, text := range map[int]string{40: helpOf(t, "--help"), 24: helpOf(t, "list"), 150: readAll(t, "../../README.md")} {
		if lines := strings.Count(text, "\n"); lines > most {
			t.Errorf("%d lines, want at most %d: %.100s", lines, most, text)
		}
	}
	for _, line := range regexp.MustCompile(`(?m)^  etcdrill ([a-z].*?)(  |$)`).FindAllStringSubmatch(helpOf(t, "--help"), -1) {
		commands := newCommands(io.Discard)
		commands.InitDefaultHelpCmd()
		found, rest, err := commands.Find(strings.Fields(line[1]))
		if err = cmp.Or(err, found.ParseFlags(rest)); err != nil || !found.HasParent() {
			t.Errorf("--help shows %s: %v", line[1], err)
		}
	}
}

func TestDrillOfTheReadmeIsValid(t *testing.T) {
	drill := namedFile.FindStringSubmatch(readAll(t, "../../README.md"))
	if drill == nil {
		t.Fatal("the README shows no drill")
	}
	file := filepath.Join(t.TempDir(), drill[1])
	if err := os.WriteFile(file, []byte(drill[2]), 0o600); err != nil {
		t.Fatal(err)
	}
	helpOf(t, "validate", file)
}
