package operate

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
)

func TestShortFindingsKeepAllHostsAndTheCause(t *testing.T) {
	long := strings.Repeat("word ", 100) + "the cause"
	merged := mergeEqualFindings([]diagnosis.Finding{{Host: "m1", What: long}, {Host: "m2", What: "other"}, {Host: "m3", What: long}})
	text := shortenFinding(merged[0].Headline())
	if len(merged) != 2 || len(text) >= len(long) || !strings.HasPrefix(text, "m1, m3: ") || !strings.HasSuffix(text, "the cause") {
		t.Errorf("%d findings, the first is %q", len(merged), text)
	}
}
