package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/scenarios"
)

var update = flag.Bool("update", os.Getenv("ETCDRILL_UPDATE") != "", "write the generated files instead of comparing them")

// golden compares with a file that is made from the code, or writes it.
func golden(t *testing.T, file string, got []byte) {
	t.Helper()
	if *update {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v: `make generate` writes it", err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s is not what the code says: look at the difference after `make generate`", file)
	}
}

func shipped(t *testing.T) []*lab.Drill {
	t.Helper()
	var out []*lab.Drill
	for _, f := range scenarios.All() {
		d, err := drill.Parse(f.Path, f.Source, engine.NewCatalog(), drill.FillVariables(f.Source))
		if err != nil {
			t.Errorf("%s", err)
			continue
		}
		if d.Name != f.Name {
			t.Errorf("%s: its name is %s: a drill is named as its file", f.Path, d.Name)
		}
		if d.Why == "" {
			t.Errorf("%s: says no why", f.Path)
		}
		out = append(out, d)
	}
	return out
}

func TestGeneratedSchema(t *testing.T) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetIndent("", "  ")
	if err := e.Encode(drill.Schema(engine.NewCatalog())); err != nil {
		t.Fatal(err)
	}
	golden(t, "../../scenarios/drill.schema.json", b.Bytes())
}

// Every shipped drill is valid by the published schema, and what Parse
// refuses for its words the schema refuses too.
func TestGeneratedSchemaAgreesWithParse(t *testing.T) {
	raw, err := json.Marshal(drill.Schema(engine.NewCatalog()))
	if err != nil {
		t.Fatal(err)
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("file:///drill.json", doc); err != nil {
		t.Fatal(err)
	}
	schema, err := c.Compile("file:///drill.json")
	if err != nil {
		t.Fatal(err)
	}
	valid := func(src []byte) error {
		j, err := yaml.YAMLToJSON(src)
		if err != nil {
			return err
		}
		v, err := jsonschema.UnmarshalJSON(bytes.NewReader(j))
		if err != nil {
			return err
		}
		return schema.Validate(v)
	}
	for _, f := range scenarios.All() {
		if err := valid(f.Source); err != nil {
			t.Errorf("%s: %v", f.Path, err)
		}
	}
	head := "apiVersion: etcdrill/v1\nkind: Drill\nname: d\ntitle: D\n"
	for _, bad := range []string{
		"steps:\n- do: sya\n", "steps:\n- do: put\n  key: a\n", "steps:\n- brake: crash\n", "steps:\n- do: put\n  key: a\n  value: b\n  lodu: c\n",
		"steps: []\n", "clustr: {}\nsteps:\n- do: put\n  key: a\n  value: b\n", "cluster: {membr: 3}\nsteps:\n- do: put\n  key: a\n  value: b\n",
	} {
		if _, err := drill.Parse("d.yaml", []byte(head+bad), engine.NewCatalog(), nil); err == nil {
			t.Errorf("parse accepts %q", bad)
		}
		if valid([]byte(head+bad)) == nil {
			t.Errorf("schema accepts %q", bad)
		}
	}
}

func TestGeneratedPlan(t *testing.T) {
	for _, d := range shipped(t) {
		var b bytes.Buffer
		drill.Plan(&b, d, "local", nil)
		if d.Name == "leader-kill" {
			golden(t, filepath.Join("testdata", "plan.txt"), b.Bytes())
		}
		hidden := map[*lab.Step]bool{} // what solves an exercise
		for s := range d.Each {
			if x := s.Exercise; x != nil {
				for inner := range (&lab.Drill{Steps: x.Solution}).Each {
					hidden[inner] = true
				}
				for i := range x.Goal {
					hidden[&x.Goal[i]] = true
				}
			}
			if !hidden[s] && !strings.Contains(b.String(), strings.TrimSpace(s.Kind+" "+s.Name)) && s.Kind != "parallel" {
				t.Errorf("%s: the plan lacks %s %s", d.Name, s.Kind, s.Name)
			}
		}
	}
}

func TestGeneratedCatalogue(t *testing.T) {
	var b bytes.Buffer
	b.WriteString(`# The drills

Made from the drill files by ` + "`make generate`" + `; do not edit. Run one with ` + "`etcdrill run NAME`" + `, read it with
` + "`etcdrill show NAME`" + `, see what it would do with ` + "`etcdrill plan NAME`" + `. A drill tagged *damage* shows the wrong
way: it ends *fail*, with the damage in its report.
`)
	group := ""
	files := scenarios.All()
	for i, d := range shipped(t) {
		if f := files[i].Group; f != group {
			group = f
			fmt.Fprintf(&b, "\n## %s\n", group)
		}
		title := d.Title
		if !strings.HasSuffix(title, "?") {
			title += "."
		}
		fmt.Fprintf(&b, "\n### [%s](../scenarios/%s)\n\n**%s** %s\n\n", d.Name, files[i].Path, title, strings.TrimSpace(d.Why))
		var faults []string
		for s := range d.Each {
			if s.Kind == "break" {
				faults = append(faults, s.Name)
			}
		}
		line := "Tags: " + strings.Join(d.Tags, ", ")
		if len(faults) > 0 {
			slices.Sort(faults)
			line += ". Breaks: " + strings.Join(slices.Compact(faults), ", ")
		}
		if len(d.Expect) > 0 {
			var texts []string
			for _, e := range d.Expect {
				texts = append(texts, "`"+e.Text+"`")
			}
			line += ". Expects: " + strings.Join(texts, ", ")
		}
		needs := slices.DeleteFunc(d.AllNeeds(), func(c lab.Capability) bool { return c == lab.CapMembers || c == lab.CapChange }) // only kind lacks it
		if len(needs) > 0 {
			line += fmt.Sprintf(". Needs: %s", strings.Trim(fmt.Sprint(needs), "[]"))
		}
		b.WriteString(line + ".\n")
	}
	golden(t, "../../docs/catalogue.md", b.Bytes())
}
