package teach

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/teach/class"
	"github.com/etcdrill/etcdrill/scenarios"
)

// FindExercise finds the step of a lesson that an exercise is; 0 if it is within another step.
func FindExercise(d *lab.Drill, x *engine.Exercise) int {
	return 1 + slices.IndexFunc(d.Steps, func(s lab.Step) bool { return s.Exercise != nil && s.Exercise.Text == x.Text })
}

// ExerciseDrill returns a drill that comes to an exercise of a lesson as fast as it can: without load and
// questions, with the solutions of earlier exercises, and without the faults that were healed before. The
// lesson may be named by another machine, so it is one that this program has, and no file.
func ExerciseDrill(catalog lab.Catalog, x class.Exercise) (*lab.Drill, error) {
	all := scenarios.All()
	at := slices.IndexFunc(all, func(f scenarios.File) bool { return f.Name == x.Lesson && f.Group == LessonGroup })
	if at < 0 {
		return nil, fmt.Errorf("this etcdrill has no lesson %q", x.Lesson)
	}
	d, err := drill.Parse(all[at].Path, all[at].Source, catalog, nil)
	if err != nil {
		return nil, err
	}
	if x.Step < 1 || x.Step > len(d.Steps) || d.Steps[x.Step-1].Exercise == nil {
		return nil, fmt.Errorf("step %d of %s is not an exercise that this etcdrill knows", x.Step, x.Lesson)
	}
	var steps []lab.Step
	for i := 0; i < x.Step-1; i++ {
		switch s := d.Steps[i]; s.Kind {
		case "break":
			healed := slices.IndexFunc(d.Steps[i:x.Step-1], func(h lab.Step) bool { return h.Kind == "heal" && h.Name == cmp.Or(s.As, s.Name) })
			if healed < 0 {
				steps = append(steps, s)
			}
			i += max(0, healed)
		case "ask":
		case "exercise":
			steps = append(append(steps, s.Exercise.Given...), s.Exercise.Solution...)
		default:
			steps = append(steps, s)
		}
	}
	d.Steps = append(steps, d.Steps[x.Step-1])
	d.Load, d.Expect, d.End = nil, nil, lab.End{Skip: "people have changed the cluster"}
	return d, nil
}

// LessonGroup is the folder of the lessons. They are named in the order in which they build on each other.
const LessonGroup = "lessons"
