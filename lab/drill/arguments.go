package drill

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// DescribeStep lists what a drill says about a step, beside its kind and name: its arguments, then
// "as first", "within 5s" and the like.
func DescribeStep(s *lab.Step, selected map[string]string) []string {
	out := ListArguments(s.Args, selected)
	if s.Times > 0 {
		out = append(out, fmt.Sprintf("%d times", s.Times))
	}
	if s.As != "" && s.As != s.Name {
		out = append(out, "as "+s.As)
	}
	if s.When != nil {
		out = append(out, "when "+strings.Join(ListArguments(s.When, selected), ", "))
	}
	if s.Refused != "" {
		out = append(out, fmt.Sprintf("must be refused with %q", s.Refused))
	}
	if s.For > 0 {
		out = append(out, "for "+s.For.String())
	}
	if s.Within > 0 {
		out = append(out, "within "+s.Within.String())
	}
	return out
}

// ListArguments lists the arguments of an action, a fault or a check, such as "leader" and "key color".
// Defaults are left out. selected has the members that were selected, by the text of the selector.
func ListArguments(args any, selected map[string]string) []string {
	if reflect.ValueOf(args).Kind() != reflect.Pointer {
		return nil // none, or a record: see RestoreArguments
	}
	var out []string
	for _, f := range Fields(args) {
		text := f.String()
		if s, ok := f.value.Interface().(lab.Selector); ok && selected[s.Text] != "" {
			text = selected[s.Text]
		}
		switch {
		case text == "" || f.isDefault():
		case f.Key == "member":
			out = slices.Insert(out, 0, text)
		case f.Type == "yes/no" && !f.Empty():
			out = append(out, f.Key)
		default:
			out = append(out, f.Key+" "+text)
		}
	}
	return out
}

// RestoreArguments gives the arguments of a drill that was read from a record their types again. It
// leaves out what the catalog doesn't know.
func RestoreArguments(d *lab.Drill, c lab.Catalog) {
	for s := range d.Each {
		recorded, ok := s.Args.(map[string]any)
		if !ok {
			continue
		}
		if s.Args = newArguments(s, c); s.Args == nil {
			continue
		}
		zeroKeys, _ := recorded["ZeroKeys"].([]any)
		for _, f := range Fields(s.Args) {
			if data, err := json.Marshal(recorded[f.name]); err == nil {
				json.Unmarshal(data, f.value.Addr().Interface())
			}
			if slices.Contains(zeroKeys, any(f.Key)) {
				f.markWritten()
			}
		}
	}
}

// newArguments makes what a step names; nil if the catalog doesn't have it.
func newArguments(s *lab.Step, c lab.Catalog) any {
	if create, ok := c.Do[s.Name]; ok && s.Kind == "do" {
		return create()
	}
	if create, ok := c.Break[s.Name]; ok && s.Kind == "break" {
		return create()
	}
	if create, ok := c.Check[s.Name]; ok && s.Kind == "check" {
		return create()
	}
	return nil
}
