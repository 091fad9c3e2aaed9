package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/etcdrill/etcdrill/lab"
)

// exercise reads an exercise. Its parts are read in the order in which they happen, because the
// solution can heal what was broken before, wherever it stands in the file.
func (p *parse) exercise(s *lab.Step, kind *ast.MappingValueNode, n ast.Node, pairs []*ast.MappingValueNode, common map[string]string) {
	x := &lab.Exercise{}
	s.Exercise = x
	if text, ok := p.text(kind.Value); ok && strings.TrimSpace(text) == "" {
		p.Bad(kind.Value, "exercise: expected a description of the task")
	} else {
		x.Text = strings.TrimSpace(text)
	}
	s.Name = x.Text
	for _, part := range []struct {
		key   string
		steps *[]lab.Step
	}{{"given", &x.Given}, {"solution", &x.Solution}, {"goal", &x.Goal}} {
		common[part.key] = ""
		for _, kv := range pairs {
			if KeyOf(kv) == part.key {
				*part.steps = p.steps(kv.Value)
			}
		}
		p.refuse(*part.steps, part.key, "ask before the exercise", "ask")
		p.refuse(*part.steps, part.key, "make two exercises", "exercise")
	}
	for _, g := range x.Goal {
		if g.Kind != "check" && g.Kind != "" {
			p.At(g.Line, 1, fmt.Sprintf("%s: not possible in `goal`: expected only checks", g.Kind))
		}
	}
	p.fill(x, n, common)
	for _, command := range x.Commands {
		if _, ok := lab.ExerciseCommands[command]; !ok {
			p.Bad(kind.Key, "commands: %q can't be allowed%s", command, ListChoices(command, slices.Sorted(maps.Keys(lab.ExerciseCommands))))
		}
	}
	if p.ended == nil {
		p.ended = map[string]int{}
	}
	for name := range maps.Keys(p.names) {
		if p.ended[name] == 0 {
			p.ended[name] = s.Line
		}
	}
}

// DescribeGoal says what a check of a goal wants, without its limits.
func DescribeGoal(s *lab.Step) string {
	return cmp.Or(s.Why, strings.TrimSpace(s.Name+" "+strings.Join(ListArguments(s.Args, nil), ", ")))
}

// exercise prints an exercise without its solution.
func (p *printer) exercise(x *lab.Exercise, n, indent string) {
	p.line("%4s  %sexercise %s", n, indent, x.Text)
	p.steps(x.Given, n+".", indent+"  ")
	p.line("      %s  you solve it, or etcdrill does it with %s", indent, lab.Counted(len(x.Solution), "step"))
	for i := range x.Goal {
		p.line("      %s  until %s", indent, DescribeGoal(&x.Goal[i]))
	}
}
