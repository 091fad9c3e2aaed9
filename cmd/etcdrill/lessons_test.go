package main

import (
	"io"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/teach"
)

// The parser refuses an answer that nothing proves, and a run fails if its proof doesn't hold.
func TestLessonsHaveAnswers(t *testing.T) {
	lessons, err := drills.Choose(newApp(io.Discard), &drills.Choice{Tags: []string{"lesson"}}, nil)
	if err != nil || len(lessons) == 0 {
		t.Fatalf("%d lessons: %v", len(lessons), err)
	}
	for _, d := range lessons {
		for s := range d.Each {
			if s.Question != nil && s.Question.Answer == "" {
				t.Errorf("%s:%d: the question has no `answer`", d.File, s.Line)
			}
		}
	}
}

func TestConsoleSuggests(t *testing.T) {
	a, rules := newApp(io.Discard), teach.Rules{Commands: []string{"do start", "do member-add", "etcdctl"}, Members: []string{"m1", "m2"}}
	for line, want := range map[string]string{
		"start m2": "do start m2", "do strat m2": "do start m2", "strat m2": "do start m2", "stauts": "status", "hnit": "hint", //nolint:misspell // typing errors
		"systemctl start etcd": "do start MEMBER", "sudo systemctl status etcd": "status", "journalctl -u etcd m2": "logs m2",
		"member list": "etcdctl member list", "member add m2": "do member-add m2", "etcdclt get a": "etcdctl get a",
		"defrag": "etcdctl defrag", "xyzzy": "", "systemctl restart etcd": "do start MEMBER",
	} {
		said := a.RunTyped(t.Context(), &lab.Cluster{ID: "x"}, strings.Fields(line), rules.Check, nil)
		_, meant, _ := strings.Cut(said, "did you mean `")
		if meant, _, _ = strings.Cut(meant, "`"); strings.TrimPrefix(meant, "etcdrill ") != want { // the console takes both
			t.Errorf("%s: %s, want %q", line, said, want)
		}
	}
}
