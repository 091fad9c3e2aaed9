package judge

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// mostErrors is how many different errors a period lists.
const mostErrors = 3

// countErrors returns the commonest errors of the requests that were sent in a period.
func (h *history) countErrors(p period) (commonest []lab.ErrorCount) {
	byText := map[text]int{}
	for i, r := range h.sentIn(p) {
		if message := h.err.of(i); r.Outcome != lab.OK && message != 0 {
			byText[message]++
		}
	}
	byCause := map[string]int{}
	for message, count := range byText {
		byCause[shortenError(h.string(message))] += count
	}

	for cause, count := range byCause {
		commonest = append(commonest, lab.ErrorCount{Text: cause, Count: count})
	}
	slices.SortFunc(commonest, func(a, b lab.ErrorCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Text, b.Text))
	})
	return commonest[:min(len(commonest), mostErrors)]
}

// shortenError keeps etcd's own words, or else the innermost cause. What is around them has addresses, and so differs between requests.
func shortenError(message string) string {
	if at := strings.Index(message, "etcdserver: "); at >= 0 {
		return oneLine(message[at:])
	}
	for _, wrapper := range []string{" desc = ", ": "} {
		if _, inner, found := strings.CutLast(message, wrapper); found {
			message = inner
		}
	}
	return oneLine(strings.TrimSuffix(message, `"`))
}
