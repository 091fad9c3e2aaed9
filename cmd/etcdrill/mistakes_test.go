package main

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/teach"
	"github.com/etcdrill/etcdrill/lab/teach/class"
)

// mistake is what people try first in an exercise.
type mistake struct {
	typed   string
	refusal string // The command says this, if it doesn't succeed.
	missed  string // This goal is then seen not to hold.
}

//test:needs labs
func TestUsualMistakesSolveNoExercise(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	mistakes := map[string]mistake{
		"lesson-03": {typed: "do start m2", missed: "three members are healthy"},
		"lesson-07": {typed: "do disarm", missed: "half of its quota"},
		"lesson-08": {typed: "restore noon --force", missed: "color is still green"},
		"lesson-09": {typed: "restore good --foreign", missed: "color is green"},
		"lesson-10": {typed: "do member-add m5 --learner=false", refusal: "unhealthy cluster", missed: "m2 is no longer"},
	}
	lessons, err := drills.Choose(newApp(io.Discard), &drills.Choice{Tags: []string{"lesson"}}, nil)
	failOn(t, err)
	for _, lesson := range lessons {
		for i, step := range lesson.Steps {
			usual, isKnown := mistakes[lesson.Name]
			switch {
			case step.Exercise == nil:
			case !isKnown:
				t.Errorf("%s: add the usual mistake of its exercise", lesson.Name)
			case lesson.Name == "lesson-07" || triesAll():
				t.Run(lesson.Name, func(t *testing.T) { usual.try(t, class.Exercise{Lesson: lesson.Name, Step: i + 1}) })
			}
		}
	}
}

func (m mistake) try(t *testing.T, exercise class.Exercise) {
	a := newApp(io.Discard)
	d, err := teach.ExerciseDrill(a.Parts.Catalog, exercise)
	failOn(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var said string
	var goals []lab.GoalResult
	handOver := func(ctx context.Context, x *engine.Exercise) error {
		defer stop() // The solution has a test of its own.
		said = a.RunTyped(ctx, x.Cluster, strings.Fields(m.typed), teach.Rules{Commands: x.Commands}.Check, x.Journal().Add)
		goals = x.Check(ctx)
		return nil
	}
	driver := local.New(local.Options{Root: t.TempDir(), Binary: os.Getenv("ETCDRILL_BINARY")})
	report, err := engine.Run(ctx, d, driver, engine.Options{Out: t.TempDir(), ID: "x", HandOver: handOver})
	failOn(t, err)

	t.Logf("$ %s\n%s", m.typed, said)
	if !strings.Contains(said, m.refusal) || m.refusal == "" && strings.Contains(said, "error:") {
		t.Error("the mistake was not made")
	}
	isMissed := func(goal lab.GoalResult) bool {
		return goal.Verdict == lab.Fail && strings.Contains(goal.Text, m.missed)
	}
	if !slices.ContainsFunc(goals, isMissed) {
		t.Errorf("%q should fail, but the goals are %+v (%s)", m.missed, goals, report.Reason)
	}
}
