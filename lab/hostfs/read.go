package hostfs

import (
	_ "embed"

	"github.com/etcdrill/etcdrill/lab"
)

//go:embed reading.sh
var reading string

// Read is the command that runs a script whose output decides something. A shell hides the failures within a pipeline, a
// substitution or a test, so that a missing tool or a read error looks like an empty answer. Wherever these functions are
// called, their failure ends the whole script with an error that names the cause.
//
//	must COMMAND...   runs a command that has to succeed
//	need TOOL...      is for tools whose exit code is an answer, such as grep
//	exists PATH       is false only if the path is known to be missing
//	can_list DIR      is the same for a directory whose files a pattern is about to match
//	give_up TEXT      ends the script
func Read(script string, args ...string) lab.Cmd {
	return lab.Cmd{Dir: "/", Argv: append([]string{"sh", "-c", reading + script, "sh"}, args...)}
}
