package ssh

import (
	"context"
	"os"
	"strings"
	"testing"
)

func TestSudoWithAPassword(t *testing.T) {
	dir := t.TempDir()
	sudo := faking("sudo", `[ "$1" = -S ] || { echo 'sudo: a password is required' >&2; exit 1; }
read -r password
[ "$password" = 'open up' ] || { echo wrong >>`+dir+`/tries; exit 1; }
while [ "$1" != -- ]; do shift; done
shift
exec "$@"`)
	withPassword := func(password string) (hosts []*Host) {
		d := New(Options{})
		for range 3 {
			hosts = append(hosts, hostAt(t, newServer(t, sudo).login(), d.net, SudoYes))
		}
		must(t, d.AskForSudo(limit(t), hosts, func(string) (string, error) { return password, nil }))
		return hosts
	}

	if got := run(t, withPassword("open up")[0], "sh", "-c", "cat; printf ran"); got != "ran" {
		t.Errorf("the command printed %q", got)
	}

	hosts := withPassword("mistyped")
	for range 3 {
		err := Each(limit(t), hosts, func(ctx context.Context, h *Host) error { return h.Connect(ctx) })
		if err == nil || strings.Contains(err.Error(), "mistyped") {
			t.Errorf("with a wrong password: %v", err)
		}
	}
	if tries, _ := os.ReadFile(dir + "/tries"); string(tries) != "wrong\n" {
		t.Errorf("want one try, got %q", tries)
	}
}
