package lab_test

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// layers orders the folders. A package may import from its own layer, and from those before it.
var layers = []string{
	"lab docs scenarios fixtures",
	"lab/base",
	"lab/etcd lab/kube",
	"lab/cluster",
	"lab/data",
	"lab/recovery",
	"lab/drill lab/steps lab/judge lab/engine lab/etcdtest",
	"reports",
	"lab/gameday lab/rehearsal lab/apptest lab/hunt lab/teach",
	"drivers fixtures/kind",
	"cmd",
}

// catalog is the one file that imports from later layers, because a drill can name every step.
const catalog = "lab/engine/catalog.go"

// prohibition says that the files that match from import nothing that matches to, unless it matches except.
type prohibition struct{ why, from, to, except string }

var prohibitions = []prohibition{
	{why: "the shared types depend on nothing", from: `lab/[^/]+$`, to: `ours/`},
	{why: "steps see no driver", from: `lab/`, to: `ours/drivers/`},
	{why: "drivers see no step", from: `drivers/`, to: `ours/lab/(steps|engine)/`},
	{why: "reading a cluster or its history changes nothing",
		from: `lab/(cluster/inspect|data/history)/`, to: `ours/lab/cluster/(gate|operation)/`},
	{why: "a plan is a function of the survey", from: `lab/recovery/plan/`, to: `ours/lab/(cluster|data|recovery)/`,
		except: `ours/lab/(cluster/inspect|recovery/state)/`},
	{why: "only the wiring names a particular supervisor",
		from: `(cmd|drivers|lab)/`, to: `ours/lab/cluster/supervisor/.`, except: `ours/lab/cluster/supervisor/supervisors/`},
	{why: "the judge and the reports see only the record, and link no etcd",
		from: `(reports|lab/(judge|drill|base|etcd/settings))/`, to: `ours/lab/.|go.etcd.io/`,
		except: `ours/lab/(judge|drill|base|etcd/settings)/`},
	{why: "a witness shares no code with what it tests",
		from: `(cmd/tools/(incidents|mutants)|lab/judge/witness|fixtures/(stock|clicker))/`, to: `ours/`,
		except: `ours/(fixtures/stock|cmd/tools/mutants)/`},
	{why: "it adds nothing to its users' go.mod", from: `lab/etcdtest/`, to: `[^/]+\.[^/]+/|ours/`},
}

// wiring may name supervisors. drivers/existing opens the platforms, so that a program that runs drills needn't link client-go.
const wiring = `(lab/cluster/supervisor|drivers/existing)/`

// judgeImport returns why a file must not import a package, or "" if it may.
func judgeImport(file, imported string) string {
	starts := func(pattern, text string) bool {
		return pattern != "" && regexp.MustCompile("^(?:"+pattern+")").MatchString(text)
	}
	name := strings.Replace(imported, module, "ours/", 1) + "/"
	if starts(wiring, file) && starts(`ours/lab/cluster/supervisor/`, name) {
		return ""
	}
	for _, p := range prohibitions {
		if starts(p.from, file) && starts(p.to, name) && !starts(p.except, name) {
			return p.why
		}
	}
	folder, isOurs := strings.CutPrefix(imported, module)
	if isOurs && file != catalog && findLayer(folder) > findLayer(path.Dir(file)) {
		return "that is a later layer"
	}
	return ""
}

// findLayer returns the layer of the nearest listed folder, or -1. A new folder in lab must be listed.
func findLayer(folder string) int {
	layer := slices.IndexFunc(layers, func(row string) bool { return slices.Contains(strings.Fields(row), folder) })
	if parent := path.Dir(folder); layer < 0 && parent != "lab" && parent != "." {
		return findLayer(parent)
	}
	return layer
}

func TestLayers(t *testing.T) {
	for file, source := range parseSources(t) {
		if findLayer(path.Dir(file)) < 0 {
			t.Errorf("%s is in no layer: move it, or add its folder to layers", file)
		}
		for _, spec := range source.Imports {
			if why := judgeImport(file, strings.Trim(spec.Path.Value, `"`)); why != "" {
				t.Errorf("%s must not import %s: %s", file, spec.Path.Value, why)
			}
		}
	}
}
