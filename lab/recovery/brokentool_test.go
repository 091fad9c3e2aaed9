package recovery_test

import (
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// The ways in which a tool fails within a command.
const (
	byMissingTool = "missing tool"
	byReadError   = "read error" // after the first bytes
)

func listReadingTools() []string {
	return []string{"od", "head", "tail", "cat", "dd", "ls", "wc", "tr", "sed", "awk", "grep", "gzip", "df", "find", "stat", "readlink"}
}

// asScript returns the text and the arguments of any command.
func asScript(c lab.Cmd) (script string, args []string) {
	if c.Argv[0] == "sh" {
		return c.Argv[2], c.Argv[3:]
	}
	return lab.Quote(c.Argv[:1]) + ` "$@"`, c.Argv
}

func findTools(c lab.Cmd) []string {
	script, _ := asScript(c)
	words := regexp.MustCompile(`[\w/.-]+`).FindAllString(script, -1)
	return slices.DeleteFunc(listReadingTools(), func(tool string) bool { return !slices.Contains(words, tool) })
}

// breakTool hides a tool behind a shell function that fails.
func breakTool(c lab.Cmd, tool, way string) lab.Cmd {
	if !slices.Contains(findTools(c), tool) {
		return c
	}
	body := "echo '" + tool + ": not found' >&2; return 127"
	if way == byReadError {
		body = "command " + tool + ` "$@" 2>/dev/null | command head -c 3; echo '` + tool + ": Input/output error' >&2; return 2"
	}
	script, args := asScript(c)
	function := tool + "() { " + body + "; }\n"
	// These are the commands that hostfs.Together has combined.
	script = strings.NewReplacer("&& exec sh -c ", "&& exec sh -c "+lab.Quote([]string{function}), "&& exec "+tool, "&& "+tool).Replace(script)
	c.Argv = append([]string{"sh", "-c", function + script}, args...)
	return c
}
