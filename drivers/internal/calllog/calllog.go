// Package calllog records the calls to ssh hosts and to agents, for the test that counts them and for finding slow ones.
package calllog

import (
	"fmt"
	"os"
	"path"
	"runtime"
	"strings"
	"time"
)

// variable names the file. Without it, nothing is recorded.
const variable = "ETCDRILL_TEST_CALLS"

// Begin returns the function that ends a call. That appends a line with tabs between its fields: the start in Unix milliseconds,
// the milliseconds taken, the host, the kind, the callers and the arguments. Input and output are left out, because they may be secret.
func Begin(host, kind string, arguments ...string) (end func()) {
	file := os.Getenv(variable)
	if file == "" {
		return func() {}
	}
	began := time.Now()
	return func() {
		log, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		if err != nil {
			return
		}
		took := time.Since(began).Milliseconds()
		_, _ = fmt.Fprintf(log, "%d\t%d\t%s\t%s\t%s\t%q\n", began.UnixMilli(), took, host, kind, listCallers(), arguments)
		_ = log.Close()
	}
}

func listCallers() string {
	const own = 4 // the frames up to the method that is recorded
	stack := make([]uintptr, 16)
	frames := runtime.CallersFrames(stack[:runtime.Callers(own, stack)])
	var names []string
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		names = append(names, path.Base(frame.Function))
	}
	return strings.Join(names, " ")
}
