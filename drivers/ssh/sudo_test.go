package ssh

import (
	"os"
	"strings"
	"testing"
)

func TestSudoWithAPassword(t *testing.T) {
	dir := t.TempDir()
	key, _ := newKeyFile(t, dir+"/id", "")
	s := newServer(t, key.PublicKey(), fakeSudo(t, `[ "$1" = -S ] || { echo 'sudo: a password is required' >&2; exit 1; }
read -r password
[ "$password" = 'open up' ] || { echo wrong >>`+dir+`/tries; exit 1; }
while [ "$1" != -- ]; do shift; done
shift
exec "$@"`))
	withPassword := func(password string) *Host {
		d := New(Options{})
		h := hostAt(t, s.login(dir+"/id"), d.net, SudoYes)
		must(t, d.AskForSudo(limit(t), []*Host{h}, func(string) (string, error) { return password, nil }))
		return h
	}

	if got := run(t, withPassword("open up"), "sh", "-c", "cat; printf ran"); got != "ran" {
		t.Errorf("the command printed %q", got)
	}

	h := withPassword("mistyped")
	for range 3 {
		if err := h.Connect(limit(t)); err == nil || strings.Contains(err.Error(), "mistyped") {
			t.Errorf("with a wrong password: %v", err)
		}
	}
	if tries, _ := os.ReadFile(dir + "/tries"); string(tries) != "wrong\n" {
		t.Errorf("want one try, got %q", tries)
	}
}
