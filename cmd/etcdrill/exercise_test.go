package main

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/teach"
)

// Strangers type these lines on the machine of the teacher.
func TestConsoleRefuses(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("notes", []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	a, rules := newApp(io.Discard), teach.Rules{Files: t.TempDir()}
	for _, line := range []string{
		"down x", "run leader-kill", "exec m1 id", "shell", "up", "live", "heal crash", "break crash", "do etcdctl get a", "do copy", "switch m4", "upgrade /tmp", "snapshot delete a", "backup restore a",
		"check file m1 /etc/passwd", "do", "member", "logs m1 --lab other", "logs m1 --lab=other", "logs m1 --driver ssh", "logs m1 -o json", "logs -- m1", "status --inventory=/etc/passwd",
		"restore /etc/passwd", "restore ../x", "restore ~/x", "restore notes", "restore --file notes", "restore --file=notes", "restore good --store /tmp", "restore good --identity=key", "restore good --password-file x", "restore good --from m1",
		"restore good --rehearse", "restore-prefix --snapshot /etc/passwd --prefix a", "restore-prefix --snapshot=./notes --prefix a", "snapshot save --store=s3://a/b", "do start m1 --for 24h",
	} {
		said := a.RunTyped(t.Context(), &lab.Cluster{ID: "x"}, strings.Fields(line), rules.Check, nil)
		if !strings.Contains(said, "is not possible in") && !strings.Contains(said, "outside the lab") && !strings.Contains(said, "a word is missing") {
			t.Errorf("%s: %s", line, said)
		}
	}
}

func TestConsoleAllows(t *testing.T) {
	a, rules := newApp(io.Discard), teach.Rules{Commands: []string{"do start", "member", "restore", "restore-prefix"}}
	for _, line := range []string{
		"status", "logs m1 --bytes 100", "check value a/b --is=/c", "check members --healthy 3", "do start m1 --ready", "member replace m1 --with m2", "restore good --force", "restore-prefix --snapshot noon --prefix /shop/", "snapshot list",
	} {
		err := errors.New("the rules were not asked")
		a.RunTyped(t.Context(), &lab.Cluster{ID: "x"}, strings.Fields(line), func(typed teach.Typed) error {
			err = rules.Check(typed)
			return errors.New("enough")
		}, nil)
		if err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// Every command that an exercise can allow exists.
func TestExerciseCommandsExist(t *testing.T) {
	root := newCommands(io.Discard)
	for name := range lab.ExerciseCommands {
		if cmd, rest, err := root.Find(strings.Fields(name)); name != "etcdctl" && (err != nil || len(rest) > 0 || cli.CommandName(cmd) != name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, name := range teach.ShownInExercises {
		if cmd, rest, err := root.Find(strings.Fields(name)); err != nil || len(rest) > 0 || cli.CommandName(cmd) != name {
			t.Errorf("%s: %v", name, err)
		}
	}
}
