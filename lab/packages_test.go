package lab_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

const module = "github.com/etcdrill/etcdrill/"

// parseSources returns the package comment and the imports of each Go file, by its path in the repository.
// It leaves out tests, which may bring layers together.
func parseSources(t *testing.T) map[string]*ast.File {
	t.Helper()
	sources := map[string]*ast.File{}
	err := filepath.WalkDir("..", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isHidden := strings.HasPrefix(d.Name(), ".") && file != ".."
		if d.IsDir() && (isHidden || d.Name() == "testdata" || file == "../bin") {
			return filepath.SkipDir
		}
		if filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			return nil
		}
		const mode = parser.SkipObjectResolution | parser.ParseComments
		sources[strings.TrimPrefix(file, "../")], err = parser.ParseFile(token.NewFileSet(), file, nil, mode)
		return err
	})
	if err != nil || len(sources) < 100 {
		t.Fatalf("%d files: %v", len(sources), err)
	}
	return sources
}

// Each package says what it is for.
func TestPackages(t *testing.T) {
	described := map[string]bool{}
	for file, source := range parseSources(t) {
		dir := path.Dir(file)
		described[dir] = described[dir] || source.Doc != nil
	}
	for dir, has := range described {
		if !has {
			t.Errorf("%s has no package comment", dir)
		}
	}
}

func TestWrongImportsAreRefused(t *testing.T) {
	for file, imported := range map[string]string{
		"lab/host.go":                   module + "docs",
		"lab/etcd/client.go":            module + "lab/cluster/gate",
		"lab/engine/run.go":             module + "lab/gameday",
		"lab/steps/fault/crash.go":      module + "drivers/local",
		"drivers/local/child.go":        module + "lab/steps/fault",
		"lab/data/history/history.go":   module + "lab/cluster/operation",
		"lab/recovery/plan/quorum.go":   module + "lab/data/backup",
		"lab/gameday/undo.go":           module + "lab/cluster/supervisor/docker",
		"lab/judge/judge.go":            module + "lab/steps/load",
		"reports/text.go":               "go.etcd.io/etcd/client/v3",
		"cmd/tools/incidents/oracle.go": module + "lab",
		"lab/etcdtest/lab.go":           "github.com/google/shlex",
	} {
		if judgeImport(file, imported) == "" {
			t.Errorf("%s may import %s", file, imported)
		}
	}
	if layer := findLayer("lab/util"); layer >= 0 {
		t.Errorf("a new folder of lab is in layer %d without being listed", layer)
	}
}

// Whatever reads or changes a host takes a context, so without one the planner can't reach a host through its imports either.
func TestPlannerReachesNoHost(t *testing.T) {
	reaches := regexp.MustCompile(`"(context|os|os/exec|net|net/http)"|\blab\.(Env|Host|Node|Cluster)\b|survey\.Reader|time\.(Now|Since)`)
	files, err := filepath.Glob("recovery/plan/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("no planner: %v", err)
	}
	for _, file := range files {
		source := testenv.ReadFile(t, file)
		if word := reaches.Find(source); word != nil && !strings.HasSuffix(file, "_test.go") {
			t.Errorf("%s uses %s: put the fact into the survey", file, word)
		}
	}
}
