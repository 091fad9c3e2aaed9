package operate

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

func TestShortFindingsKeepAllHostsAndTheCause(t *testing.T) {
	long := strings.Repeat("word ", 100) + "the cause"
	merged := mergeEqualFindings([]diagnosis.Finding{{Host: "m1", What: long}, {Host: "m2", What: "other"}, {Host: "m3", What: long}})
	text := shortenFinding(merged[0].Headline())
	if len(merged) != 2 || len(text) >= len(long) || !strings.HasPrefix(text, "m1, m3: ") || !strings.HasSuffix(text, "the cause") {
		t.Errorf("%d findings, the first is %q", len(merged), text)
	}
}

func TestRefusalWithAKnownCauseIsNotCalledUnknown(t *testing.T) {
	for refusal, want := range map[error]bool{io.EOF: true, linux.ErrWrongPassword: false, errors.Join(lab.Failf("its password")): false} {
		title := titleRefusal(&incident.Assessment{Diagnosis: diagnosis.Diagnosis{Verdict: lab.Inconclusive}, Refused: refusal})
		if strings.Contains(title, "can't tell") != want {
			t.Errorf("%v: %s", refusal, title)
		}
	}
}
