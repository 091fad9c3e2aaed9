package found

import (
	"path"
	"slices"
	"strings"
)

// UnitNeeds is what a unit needs on its host, beside its StartFiles and etcd's own files.
type UnitNeeds struct {
	Programs []string
	Units    []string
	Dir      string // the working directory
	Group    string
}

// ListNeeds says what another host must have to run a copy of the unit.
func (f StartFiles) ListNeeds() UnitNeeds {
	text := f.join(UnitFile)
	section := parseServiceSection(text)
	needs := UnitNeeds{Dir: f.dir, Group: section.last("Group")}
	for _, line := range slices.Concat(section["ExecCondition"], section["ExecStartPre"], section["ExecStart"], section["ExecStartPost"]) {
		program, _, _ := strings.Cut(strings.TrimLeft(line, "+!:"), " ") // One that may fail keeps its minus, and is left out.
		if path.IsAbs(program) && f.Find(program) == nil && program != f.Program() {
			needs.Programs = append(needs.Programs, program)
		}
	}
	for line := range strings.Lines(text) {
		if key, value, _ := strings.Cut(line, "="); slices.Contains([]string{"Requires", "Requisite", "BindsTo"}, key) {
			needs.Units = append(needs.Units, strings.Fields(value)...)
		}
	}
	return needs
}
