package hunt

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// Smaller drills are valid, do less, and never lose the disks of several members.
//
//test:needs labs speed
func TestSmaller(t *testing.T) {
	testenv.SkipIfQuick(t)
	catalog := engine.NewCatalog()
	target := Target{Etcd: "3.6.16", UpgradeTo: "3.7.4", SlowDisks: true}
	tried := 0
	for n := range uint64(30) {
		text := Generate(Seed{Start: n * 8}, target) // those with all moves
		for _, less := range listSmaller(text, catalog) {
			tried++
			d, err := drill.Parse("", []byte(less), catalog, nil)
			if err != nil {
				t.Fatal(err)
			}
			if len(less) > len(text)+len("end: {voters: 2, learners: 1}\n") {
				t.Errorf("longer than\n%s:\n%s", text, less)
			}
			for i, s := range d.Steps {
				if s.Kind == "check" && s.Name == "watch" && !strings.Contains(less, "do: watch, name: "+drill.FindValue(s.Args, "name")) {
					t.Errorf("no watch is open that is looked at:\n%s", less)
				}
				if s.Name != "wipe" {
					continue
				}
				removed := false
				for _, later := range d.Steps[i:] {
					removed = removed || later.Name == "member-remove" && drill.FindValue(later.Args, "member") == drill.FindValue(s.Args, "member")
				}
				if !removed {
					t.Errorf("a member without its disk stays:\n%s", less)
				}
			}
		}
	}
	if tried < 300 {
		t.Errorf("tried %d drills only", tried)
	}
	if f, err := readFile(Generate(Seed{Start: 1}, target)); err != nil || !strings.HasPrefix(writeFile(f), "apiVersion: etcdrill/v1\n") || writeFile(f) != Generate(Seed{Start: 1}, target) {
		t.Errorf("a drill that was read is written in another way: %v\n%s", err, writeFile(f))
	}
}
