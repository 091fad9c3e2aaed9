package lab_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

var record = flag.Bool("record", false, "before a release: write down what it promises, unless an older promise is broken")

// promised are the packages that programs of users import.
var promised = []string{"lab", "lab/drill", "lab/engine", "lab/etcdtest", "drivers", "drivers/local", "reports"}

// unpromised are the names in those packages that may change. They take the types of
// packages that are not promised.
var unpromised = []string{module + "reports.Hunt", module + "reports.SaveResult", module + "reports.PrintResult",
	module + "reports.PrintConclusion", module + "reports.AppendResult", module + "reports.AnnotateResult"}

// TestAPI compares what programs of users can use now with what they could use of the
// releases 350a14c, 0dc0aab, 82ffc7a, a6a4ab95, 89cdfa45 and aa81ae3d.
// testdata/api has the last one, which includes all earlier ones.
func TestAPI(t *testing.T) {
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector changes no API, and would need everything compiled again")
	}
	set := token.NewFileSet()
	compiled := newImporter(t, set)
	for _, name := range promised {
		now, err := compiled.Import(module + name)
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join("testdata", "api", path.Base(name)+".txt")
		if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) || !*record {
			old, err := readAPI(set, file, now.Path(), compiled)
			if err != nil {
				t.Errorf("package %s uses what is gone: %v", name, err)
				continue
			}
			for _, c := range apidiff.Changes(old, now).Changes {
				if !c.Compatible {
					t.Errorf("package %s: %s. Programs of users no longer compile: add a new name beside the old one", name, c.Message)
				}
			}
			compareKeys(t, old, now)
		}
		if *record && !t.Failed() {
			if err := os.WriteFile(file, writeAPI(now), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// compareKeys finds keys of drill files and of stored JSON that have changed.
func compareKeys(t *testing.T, old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		was, ok := old.Scope().Lookup(name).Type().Underlying().(*types.Struct)
		if !ok {
			continue
		}
		for i := range was.NumFields() {
			field := was.Field(i).Name()
			found, index, _ := types.LookupFieldOrMethod(now.Scope().Lookup(name).Type(), false, now, field)
			if found == nil || len(index) != 1 {
				continue // it is reported already
			}
			is := now.Scope().Lookup(name).Type().Underlying().(*types.Struct)
			if want, got := was.Tag(i), keepKeys(is.Tag(index[0])); got != want {
				t.Errorf("package %s: %s.%s: the key was %s, and is %s. What users wrote or stored is no longer read", now.Path(), name, field, want, got)
			}
		}
	}
}

// keepKeys leaves of a field's tag the keys that it has in files.
func keepKeys(tag string) string {
	var keys []string
	for _, format := range []string{"json", "yaml"} {
		if key, _, _ := strings.Cut(reflect.StructTag(tag).Get(format), ","); key != "" {
			keys = append(keys, fmt.Sprintf("%s:%q", format, key))
		}
	}
	return strings.Join(keys, " ")
}

// newImporter imports packages as the go command has compiled them.
func newImporter(t *testing.T, set *token.FileSet) types.Importer {
	files := map[string]string{}
	for _, name := range promised {
		cmd := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}", ".")
		cmd.Dir = filepath.Join("..", name) // lab/etcdtest is a module of its own
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", cmd, err)
		}
		for line := range strings.Lines(string(out)) {
			name, file, _ := strings.Cut(strings.TrimSpace(line), "=")
			files[name] = file
		}
	}
	return importer.ForCompiler(set, "gc", func(name string) (io.ReadCloser, error) { return os.Open(files[name]) })
}

// readAPI reads what writeAPI wrote. Other packages are those of today.
func readAPI(set *token.FileSet, file, name string, others types.Importer) (*types.Package, error) {
	f, err := parser.ParseFile(set, file, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var broken []error
	check := types.Config{Importer: others, IgnoreFuncBodies: true, Error: func(err error) { broken = append(broken, err) }}
	old, _ := check.Check(name, set, []*ast.File{f}, nil)
	return old, errors.Join(broken...)
}

// writeAPI writes what a package exports as Go: one declaration a line, functions
// without bodies.
func writeAPI(p *types.Package) []byte {
	imports := map[string]bool{}
	names := func(other *types.Package) string {
		if other == p {
			return ""
		}
		imports[other.Path()] = true
		return other.Name()
	}
	var b bytes.Buffer
	for _, name := range p.Scope().Names() {
		if slices.Contains(unpromised, p.Path()+"."+name) {
			continue
		}
		switch o := p.Scope().Lookup(name).(type) {
		case *types.Const:
			if !o.Exported() {
				continue
			}
			if kind := types.TypeString(o.Type(), names); !strings.HasPrefix(kind, "untyped") {
				name += " " + kind
			}
			fmt.Fprintf(&b, "const %s = %s\n", name, o.Val().ExactString())
		case *types.Var:
			if o.Exported() {
				fmt.Fprintln(&b, types.ObjectString(o, names))
			}
		case *types.Func:
			if o.Exported() {
				fmt.Fprintln(&b, types.ObjectString(o, names), "{}")
			}
		case *types.TypeName:
			if !o.Exported() {
				continue
			}
			if o.IsAlias() {
				fmt.Fprintln(&b, types.ObjectString(o, names))
				continue
			}
			fmt.Fprintf(&b, "type %s %s\n", name, types.TypeString(hideFields(p, o.Type().Underlying()), names))
			if types.IsInterface(o.Type()) {
				continue
			}
			// Also the methods that it has from embedded types.
			ofValue := types.NewMethodSet(o.Type())
			for m := range types.NewMethodSet(types.NewPointer(o.Type())).Methods() {
				if !m.Obj().Exported() {
					continue
				}
				star := "*"
				if ofValue.Lookup(p, m.Obj().Name()) != nil {
					star = ""
				}
				fmt.Fprintf(&b, "func (%s%s) %s%s {}\n", star, name, m.Obj().Name(), strings.TrimPrefix(types.TypeString(m.Type(), names), "func"))
			}
		}
	}
	head := fmt.Sprintf("package %s\n\n", p.Name())
	for _, i := range slices.Sorted(maps.Keys(imports)) {
		head += fmt.Sprintf("import %q\n", i)
	}
	// The compiler names the results of a function that returns out of a loop over an iterator.
	return append([]byte(head+"\n"), regexp.MustCompile(`#rv\d+ `).ReplaceAll(b.Bytes(), nil)...)
}

// hideFields leaves of a struct what its users see: the exported fields, and whether it
// can be compared.
func hideFields(p *types.Package, t types.Type) types.Type {
	s, ok := t.(*types.Struct)
	if !ok {
		return t
	}
	var fields []*types.Var
	var tags []string
	for i := range s.NumFields() {
		if s.Field(i).Exported() {
			fields, tags = append(fields, s.Field(i)), append(tags, keepKeys(s.Tag(i)))
		}
	}
	if len(fields) < s.NumFields() {
		hidden := types.Type(types.NewStruct(nil, nil))
		if !types.Comparable(s) {
			hidden = types.NewSlice(hidden)
		}
		fields = append(fields, types.NewField(token.NoPos, p, "_", hidden, false))
	}
	return types.NewStruct(fields, tags)
}
