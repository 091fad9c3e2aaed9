package operation

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// surveyThree has the voters m1 to m3, which serve.
func surveyThree() *survey.Cluster {
	s := &survey.Cluster{Serves: true}
	for i, name := range []string{"m1", "m2", "m3"} {
		r := &survey.Record{Name: name, PID: 7, Data: survey.Present}
		r.Answer.Status = lab.Status{Up: true, Leader: "1"}
		s.Records = append(s.Records, r)
		s.List.Members = append(s.List.Members, etcd.Listed{ID: uint64(i + 1), Node: &lab.Node{Name: name}})
	}
	return s
}

func stepWith(verb lab.Verb, members ...string) Step {
	return Step{Name: string(verb), Acts: []lab.Act{lab.NewAct(verb, members...)}}
}

func TestADeclaredLossExcusesNoOther(t *testing.T) {
	s := surveyThree()
	s.Records[2].Only = "5 keys"
	declared := Step{Name: "remove m2", GivesUp: "the changes that only m2 has"}

	err := Foresee(s, []Step{declared, stepWith(lab.VerbRejoin, "m3")}, false)
	if err == nil || !strings.Contains(err.Error(), "5 keys") {
		t.Errorf("the keys of m3 are lost without a word: %v", err)
	}
}

func TestBreakingTheQuorumExcusesNoOtherHarm(t *testing.T) {
	s := surveyThree()
	s.Records[2].Volatile.Why = "its files are deleted"
	stopTwo := stepWith(lab.VerbStop, "m1", "m2")

	if err := Foresee(s, []Step{stopTwo, stepWith(lab.VerbRemoveMember, "m1")}, true); err != nil {
		t.Errorf("a request without a quorum is refused: %v", err)
	}
	err := Foresee(s, []Step{stopTwo, stepWith(lab.VerbStop, "m3")}, true)
	if err == nil || !strings.Contains(err.Error(), "destroy the data of m3") {
		t.Errorf("the last copy is destroyed: %v", err)
	}
}
