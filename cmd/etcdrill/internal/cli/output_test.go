package cli

import (
	"strings"
	"testing"
)

func TestACellCannotForgeARowOrAColumn(t *testing.T) {
	var out strings.Builder
	WriteTable(&out, "NAME\tROLE", []string{"a\nb\tleader"}, func(name string) []any { return []any{name, "follower"} })
	const want = `NAME          ROLE
a\nb\tleader  follower
`
	if out.String() != want {
		t.Errorf("got\n%s", &out)
	}
}
