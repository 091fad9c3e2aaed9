package upgrade

import (
	"strings"
	"testing"
)

// Where an upgrade ends before it begins.
func TestPermitted(t *testing.T) {
	for _, c := range []struct {
		from, to string
		down     bool
		refused  string // empty: permitted
	}{
		{"3.6.16", "3.7.3", false, ""},
		{"3.5.32", "3.6.16", false, ""},
		{"3.7.3", "3.7.3", false, ""},
		{"3.7.3", "3.7.0", false, ""},
		{"3.7.3", "3.6.16", true, ""},
		{"3.6.16", "3.7.0-rc.0", false, ""},
		{"3.5.32", "3.7.3", false, "3.6 first"},
		{"3.5.10", "3.6.16", false, ""}, // its data decides
		{"3.6.11", "3.7.3", false, ""},
		{"3.6.10", "3.7.3", false, "newest 3.6 first"},
		{"3.7.3", "3.6.16", false, "`down`"},
		{"3.7.3", "3.5.35", true, "down exactly one minor version"},
		{"3.6.16", "3.7.3", true, "down exactly one minor version"},
		{"3.7.3", "3.7.2", true, "down exactly one minor version"},
		{"3.7.3", "4.7.3", false, "the major versions differ"},
		{"3.7", "3.7.3", false, "not three numbers"},
		{"3.x.1", "3.7.3", false, "expected one such as 3.7.3"},
	} {
		err := (&Upgrade{Down: c.down}).checkPath(c.from, c.to)
		if (err == nil) != (c.refused == "") || err != nil && !strings.Contains(err.Error(), c.refused) {
			t.Errorf("from %s to %s, down %v: %v, want %q", c.from, c.to, c.down, err, c.refused)
		}
	}
}
