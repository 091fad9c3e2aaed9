package main

import (
	"io"
	"os"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/cmd/internal/outcome"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/teach"
	"github.com/etcdrill/etcdrill/lab/teach/class"
)

// Each exercise of a lesson can be done on a lab of its own.
//
//test:needs labs
func TestExercisesOfStudents(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	a := &cli.App{Out: io.Discard, Err: io.Discard, Parts: engine.NewParts(), Driver: local.Name}
	lessons, err := drills.Choose(a, &drills.Choice{Tags: []string{"lesson"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, lesson := range lessons {
		for i := range lesson.Steps {
			if lesson.Steps[i].Exercise == nil {
				continue
			}
			found++
			d, err := teach.ExerciseDrill(a.Parts.Catalog, class.Exercise{Lesson: lesson.Name, Step: i + 1})
			if err != nil {
				t.Error(err)
				continue
			}
			if lesson.Name != "lesson-07" && !triesAll() {
				continue // one of them is enough here
			}
			t.Run(lesson.Name, func(t *testing.T) {
				t.Parallel()
				home := t.TempDir()
				drv := local.New(local.Options{Root: home, Binary: os.Getenv("ETCDRILL_BINARY")})
				r, err := engine.Run(t.Context(), d, drv, engine.Options{Out: t.TempDir(), ID: "x"})
				if err != nil {
					t.Fatal(err)
				}
				if err := outcome.Check(r); err != nil {
					t.Error(err)
				}
			})
		}
	}
	if found == 0 {
		t.Error("no lesson has an exercise")
	}
	for _, x := range []class.Exercise{{Lesson: "leader-kill", Step: 1}, {Lesson: "/etc/passwd", Step: 1}, {Lesson: "lesson-08", Step: 1}, {Lesson: "lesson-08", Step: 99}} {
		if _, err := teach.ExerciseDrill(a.Parts.Catalog, x); err == nil {
			t.Errorf("%+v is taken for an exercise", x)
		}
	}
}
