package reports

import (
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// listOrigins explains the limits and expectations of a failed drill that its author did not write.
func listOrigins(r *lab.Report) (lines []string) {
	if r.Verdict != lab.Fail || r.GameDay != nil {
		return nil
	}
	if raised := r.Environment[judge.RaisedLimits]; raised != "" {
		lines = append(lines, oneLine(raised))
	}
	for _, e := range r.Expect {
		if origin := judge.ExplainOrigin(e); origin != "" {
			lines = append(lines, oneLine(origin))
		}
	}
	return lines
}

func writeOrigins(b *strings.Builder, r *lab.Report, o Options) {
	writeList(b, "Not from the drill file", listOrigins(r), o)
}
