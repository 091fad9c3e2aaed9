package etcd

import "strings"

// SummarizeHealth puts the answer of /readyz, /livez or /health on one line. If checks have failed, it names only those, because
// the answer begins with the ones that passed.
func SummarizeHealth(body string) string {
	var all, failed []string
	for line := range strings.Lines(strings.TrimSpace(body)) {
		line = strings.TrimSpace(line)
		all = append(all, line)
		if strings.HasPrefix(line, "[-]") {
			failed = append(failed, line)
		}
	}
	if len(failed) > 0 {
		return strings.Join(failed, "; ")
	}
	return strings.Join(all, "; ")
}
