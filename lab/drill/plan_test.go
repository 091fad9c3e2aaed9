package drill

import (
	"slices"
	"testing"
)

func TestWrapKeepsCommandsWhole(t *testing.T) {
	for text, want := range map[string][]string{
		"open them (`ufw allow 2379,2380/tcp`), and try again": {"open them", "(`ufw allow 2379,2380/tcp`),", "and try again"},
		"`ls  -l` or else and later `du -s`":                   {"`ls  -l` or else", "and later", "`du -s`"},
		"a stray ` does not stop the wrapping":                 {"a stray ` does", "not stop the", "wrapping"},
	} {
		if got := Wrap(text, 16); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
