package survey

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

func TestSidesNameTheKeysThatDiffer(t *testing.T) {
	a := &Record{Name: "a", Values: datadir.StoredKeys{"same": 1, "changed": 2, "added": 3}}
	b := &Record{Name: "b", Values: datadir.StoredKeys{"same": 1, "changed": 4}}
	for i, want := range []string{`2 keys ("added", "changed")`, `1 key ("changed")`} {
		if got := newSplit([]Records{{a}, {b}}).Sides[i].String(); !strings.Contains(got, want) {
			t.Errorf("%s: want %s", got, want)
		}
	}
	delete(b.Values, "changed")
	if sides := newSplit([]Records{{a}, {b}}).Sides; !sides[1].HasLessThan(sides[0]) || sides[0].HasLessThan(sides[1]) {
		t.Error("b has only what a has, and is not the lesser side")
	}
	b.Values = nil
	if got := newSplit([]Records{{a}, {b}}).String(); strings.Contains(got, "added") {
		t.Errorf("b was not read, but: %s", got)
	}
}

func TestRecordedSurveyHasNoKeyNames(t *testing.T) {
	a := &Record{Name: "a", Only: "secret", LastKey: "secret", Values: datadir.StoredKeys{"secret": 4711}}
	b := &Record{Name: "b", Values: datadir.StoredKeys{}}
	a.Split = new(newSplit([]Records{{a}, {b}}))
	data, err := json.Marshal(a)
	if err != nil || regexp.MustCompile("secret|4711").Match(data) {
		t.Errorf("%s, %v", data, err)
	}
	if err := json.Unmarshal(data, b); err != nil || b.DataState() != Diverged {
		t.Errorf("the recorded data is %s: %v", b.DataState(), err)
	}
}
