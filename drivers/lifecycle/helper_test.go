package lifecycle

import (
	"strings"
	"testing"
)

// This test binary doesn't call tools.Main. As the helper of a lab it would run all tests again.
func TestBinaryWithoutToolsIsRefused(t *testing.T) {
	t.Setenv("ETCDRILL_BINARY", "")
	got, err := FindBinary("")
	for _, remedy := range []string{"ETCDRILL_BINARY", "Options.Binary", "tools.Main"} {
		if err == nil || !strings.Contains(err.Error(), remedy) {
			t.Errorf("got %q, %v, want a refusal that names %s", got, err, remedy)
		}
	}
	t.Setenv("ETCDRILL_BINARY", "/from/environment")
	for given, want := range map[string]string{"": "/from/environment", "/given": "/given"} {
		if got, err := FindBinary(given); err != nil || got != want {
			t.Errorf("FindBinary(%q) = %q, %v, want %q", given, got, err, want)
		}
	}
}
