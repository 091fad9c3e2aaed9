package main

import (
	"io"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/lab"
)

// The command that repeats a run has what decides about that drill, and nothing of the others.
func TestRepeatCommand(t *testing.T) {
	t.Setenv("ETCDRILL_INVENTORY", "my hosts.yaml")
	run, _, err := newCommands(io.Discard).Find([]string{"run"})
	if err != nil {
		t.Fatal(err)
	}
	if err := run.ParseFlags(strings.Fields("--driver ssh --times 3 --out elsewhere --slow 2 --set SIZE=1KiB --set OTHER=x --adopt prod --adopt-hosts a,b --adopt-hosts c")); err != nil {
		t.Fatal(err)
	}
	d := &lab.Drill{Name: "mine", File: "my.yaml", Source: "size: ${var:SIZE}, again ${var:SIZE}"}
	want := "etcdrill run my.yaml --adopt prod --adopt-hosts a,b,c --driver ssh --inventory 'my hosts.yaml' --slow 2 --set SIZE=1KiB --seed 7"
	if got := lab.Quote(drills.RepeatCommand(run, []string{"my.yaml", "leader-kill"}, d, 7)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
