package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

const sampleTests = `package p

import (
	"testing"
	"time"
)

//test:needs good bad hang
func TestPasses(t *testing.T) { t.Log("a detail") }

//test:needs bad
func TestIsLate(t *testing.T) { t.Error("no answer in time") }

//test:needs bad
func TestIsWrong(t *testing.T) { t.Error("3 keys, want 4") }

//test:needs hang
func TestHangs(t *testing.T) { time.Sleep(time.Hour) }
`

//test:needs labs
func TestEachFailureIsShownAndFinal(t *testing.T) {
	testenv.SkipIfQuick(t)
	root := t.TempDir()
	testenv.Must(t,
		os.Mkdir(filepath.Join(root, "p"), 0o700),
		os.WriteFile(filepath.Join(root, "p", "p_test.go"), []byte(sampleTests), 0o600),
		os.WriteFile(filepath.Join(root, "go.mod"), []byte("module "+strings.TrimSuffix(module, "/")), 0o600))

	for need, says := range map[string][]string{
		"good": {"1 passed, 0 failed, 0 skipped"},
		"bad":  {"no answer in time", "3 keys, want 4", "FAILED p TestIsLate", "1 passed, 2 failed"},
		"hang": {"test timed out", "FAILED p TestHangs", "1 passed, 1 failed"},
	} {
		var out strings.Builder
		r := &runner{root: root, flags: []string{"-vet=off"}, out: &out}
		if need == "hang" {
			r.flags = append(r.flags, "-timeout", "2s")
		}
		err := r.run([]string{"needs=" + need})
		if (err == nil) != (need == "good") || strings.Contains(out.String(), "a detail") {
			t.Errorf("%s: %v\n%s", need, err, &out)
		}
		for _, text := range says {
			if !strings.Contains(out.String(), text) {
				t.Errorf("%s: want %q in\n%s", need, text, &out)
			}
		}
	}
}
