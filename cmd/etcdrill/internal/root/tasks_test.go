package root

import (
	"strings"
	"testing"
)

func TestEachWayBackLeadsToTheTableAndIsInIt(t *testing.T) {
	table := string(topic{name: "undo"}.text())
	for path := range listWaysBack() {
		var help strings.Builder
		Run(strings.Fields("help "+path), &help, &help)
		if !strings.Contains(strings.Join(strings.Fields(help.String()), " "), "All ways back") || !strings.Contains(table, "| `"+path) {
			t.Errorf("%s is not in the table, or its help doesn't lead there:\n%s", path, &help)
		}
	}
}
