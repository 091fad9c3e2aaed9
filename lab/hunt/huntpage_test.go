package hunt

import (
	"bytes"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/reports"
)

func TestPage(t *testing.T) {
	s := Summary{Etcd: "3.6.16", Runs: 12, Judged: 10, Seconds: 90, States: 40, Curve: []Point{{Seconds: 5, Runs: 1, States: 30}, {Seconds: 60, Runs: 9, States: 40}, {Seconds: 90, Runs: 12, States: 40}},
		Unclear:  map[string]int{"<script>alert(1)</script>": 2},
		Findings: []Finding{{Sign: "lost writes", Seen: 3, Runs: 4, Steps: 2, Drill: "steps:\n  - {do: <b>}\n", Record: "runs/one"}}}
	var out bytes.Buffer
	if err := reports.Hunt(&out, newPage(s)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"FAIL", "lost writes", "3 of 4 runs", `href="lost-writes.yaml"`, `href="runs/one/report.html"`, "do: &lt;b&gt;", "&lt;script&gt;alert", "M1111 288L13333 288L13333 50L20000 50L20000 50", "2 runs said nothing"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(out.String(), "<script") || strings.Contains(out.String(), "http://") || strings.Contains(out.String(), "ZgotmplZ") {
		t.Error("the page runs or loads something")
	}
	out.Reset()
	if err := reports.Hunt(&out, newPage(Summary{Etcd: "3.6.16"})); err != nil || !strings.Contains(out.String(), "0 findings") {
		t.Errorf("an empty hunt: %v", err)
	}
}
