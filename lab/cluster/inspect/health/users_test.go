package health

import (
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestOnlyAMajorityNamesTheMembersWithOtherRights(t *testing.T) {
	members := []*lab.Node{{Name: "m1"}, {Name: "m2"}, {Name: "m3"}}
	for name, c := range map[string]struct {
		rights   [][]string
		want     Result
		minority []string
	}{
		"equal":          {rights: [][]string{{"a"}, {"a"}, {"a"}}, want: Proved},
		"one lacks one":  {rights: [][]string{{"a", "b"}, {"a"}, {"a", "b"}}, want: Refuted, minority: []string{"m2"}},
		"one has more":   {rights: [][]string{nil, nil, {"a"}}, want: Refuted, minority: []string{"m3"}},
		"all are unlike": {rights: [][]string{{"a"}, {"b"}, {"c"}}, want: Refuted},
	} {
		if got := judgeRights(members, c.rights); got.Result != c.want || !slices.Equal(got.Minority, c.minority) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
