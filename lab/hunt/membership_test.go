package hunt

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

func TestSmallerDrillsExpectTheMembersThatTheirStepsLeave(t *testing.T) {
	const (
		head   = "apiVersion: etcdrill/v1\nkind: Drill\nname: hunt-7\ntitle: Test\ncluster: {members: 3}\nsteps:\n"
		remove = "  - {do: member-remove, member: m3}\n"
		add    = "  - {do: member-add, member: m3}\n"
		check  = "  - {check: membership, voters: \"m1, m2\", learners: m3, within: 15s}\n"
	)
	smaller := listSmaller(head+remove+add+check, engine.NewCatalog())
	for _, want := range []string{
		head + remove + "  - {check: membership, voters: \"m1, m2\", within: 15s}\nend: {voters: 2}\n",
		head + add + "  - {check: membership, voters: \"m1, m2, m3\", within: 15s}\n",
	} {
		if !slices.Contains(smaller, want) {
			t.Errorf("want\n%s\namong\n%s", want, strings.Join(smaller, "\n"))
		}
	}
}

func TestDrawnDrillsExpectTheMembersThatTheirStepsLeave(t *testing.T) {
	for n := range uint64(100) {
		text := Generate(Seed{Start: 8*n + 7}, Target{Etcd: "3.7.4"})
		f, err := readFile(text)
		if err != nil || !strings.Contains(text, "check: membership") || writeFile(withExpectedMembers(f)) != text {
			t.Fatalf("%v\n%s", err, text)
		}
	}
}

func TestAWrongMemberListIsAFinding(t *testing.T) {
	failed := lab.Event{Kind: lab.EventDone, Verdict: lab.Fail, Sign: lab.SignMemberList}
	got := FindSigns(Record{Report: &lab.Report{Verdict: lab.Fail}, Events: []lab.Event{failed}})
	if !slices.Equal(got, []string{string(lab.SignMemberList)}) {
		t.Errorf("the signs are %q", got)
	}
}
