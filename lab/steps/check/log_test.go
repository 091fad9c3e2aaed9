package check

import (
	"slices"
	"strings"
	"testing"
)

const slowApply = `{"level":"warn","caller":"txn/util.go:93","msg":"apply request took too long","took":"135ms"}` + "\n"

func TestEachProgramsStartIsFound(t *testing.T) {
	for _, start := range []string{
		`"msg":"Running: "`,
		`"msg":"configuring peer listeners"`,
		`] Version: v1.30.0`,
		`] "Starting" version="v1.37.0"`,
		`] "Starting Kubernetes Scheduler" version="v1.37.0"`,
		`] "Kubelet version" kubeletVersion="v1.37.0"`,
		`] "Version info" version="v1.37.0"`,
	} {
		got := findStarts([]byte(slowApply + start + "\n" + slowApply))
		if want := []int{len(slowApply)}; !slices.Equal(got, want) {
			t.Errorf("%s: starts at %v, want %v", start, got, want)
		}
	}
}

func BenchmarkFindStarts(b *testing.B) {
	log := []byte(strings.Repeat(slowApply, tail/len(slowApply)))
	b.SetBytes(int64(len(log)))
	for b.Loop() {
		findStarts(log)
	}
}
