package lab

import (
	"regexp"
	"strings"
)

// StripInternals removes from a message what only programmers can read: Go structs, and what gRPC says around a cause.
func StripInternals(text string) string {
	const goStruct = ` ?\[?&?\{[A-Z]\w*:.*\}\]?`
	const grpcFrame = `rpc error: code = \w+ desc = |connection error: desc = |transport: (?:Error while dialing:? )?`
	if !strings.ContainsAny(text, "{=") && !strings.Contains(text, "transport: ") { // most need no expression compiled
		return text
	}
	return regexp.MustCompile(goStruct+"|"+grpcFrame).ReplaceAllString(text, "")
}
