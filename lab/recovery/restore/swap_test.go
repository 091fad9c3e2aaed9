package restore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Each case has what the directories of the data, the restored data and the old data hold, with a dash for nothing.
func TestASwapContinuesFromAnyStateAndReplacesNoData(t *testing.T) {
	for name, c := range map[string]struct {
		from, want string
		isFenced   bool
		verdict    lab.Verdict
	}{
		"from the beginning":     {from: "old new -", want: "new - old", verdict: lab.Pass},
		"after the first rename": {from: "- new old", want: "new - old", verdict: lab.Pass},
		"after the end":          {from: "new - old", want: "new - old", verdict: lab.Pass},
		"without old data":       {from: "- new -", want: "new - -", verdict: lab.Pass},
		"after that":             {from: "new - -", want: "new - -", verdict: lab.Pass},
		"no member any more":     {from: "old - -", want: "- - old", isFenced: true, verdict: lab.Pass},
		"it has started halfway": {from: "own new old", want: "own new old", verdict: lab.Fail},
		"so has a fenced one":    {from: "own - old", want: "own - old", isFenced: true, verdict: lab.Fail},
	} {
		m := &lab.Node{Name: "m1", Host: testenv.Host{}, Etcd: lab.Etcd{DataDir: t.TempDir()}}
		r := &Restore{Decided: Plan{Token: "t", Nodes: []state.Node{{Name: "m1", Target: !c.isFenced}}}}
		d := control.DirsOf(m, "t")
		files := []string{d.Data + "/member/db", d.Fresh + "/member/db", d.Before + "/member/db"}
		for i, content := range strings.Fields(c.from) {
			if content != "-" {
				testenv.Must(t, os.MkdirAll(filepath.Dir(files[i]), 0o700), os.WriteFile(files[i], []byte(content), 0o600))
			}
		}

		err := r.swapData(t.Context(), &lab.Env{}, m)
		got := []string{"-", "-", "-"}
		for i, file := range files {
			if content, err := os.ReadFile(file); err == nil {
				got[i] = string(content)
			}
		}
		if strings.Join(got, " ") != c.want || lab.VerdictOf(err) != c.verdict {
			t.Errorf("%s: %s and %v, want %s and %s", name, got, err, c.want, c.verdict)
		}
	}
}
