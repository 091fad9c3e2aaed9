package lab_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/etcdrill/etcdrill/"

// May lists, for every folder, which of our own packages it may import, and
// why. A folder that is not listed takes the rule of the nearest one above.
var may = map[string]struct {
	imports []string
	why     string
}{
	"lab":                        {nil, "the heart imports nothing of ours, so that everything can be built on it"},
	"lab/drill":                  {[]string{"lab"}, "the language of drill files knows nouns and nothing that runs"},
	"lab/engine":                 {[]string{"lab", "lab/hostfs", "lab/drill", "lab/operation", "lab/recovery", "lab/etcd", "lab/kube", "lab/load", "lab/judge", "lab/action", "lab/fault", "lab/check"}, "the engine puts together all that a drill can name"},
	"lab/hostfs":                 {[]string{"lab"}, "files are replaced in one way, whatever is in them"},
	"lab/address":                {[]string{"lab"}, "addresses are of hosts, whatever listens there"},
	"lab/cache":                  {[]string{"lab"}, "programs of other projects, for all that runs them"},
	"lab/etcd":                   {[]string{"lab", "lab/hostfs", "fixtures"}, "etcd knowledge stands on hosts alone"},
	"lab/etcd/release":           {[]string{"lab", "lab/cache", "lab/etcd"}, "releases are found before there is a host"},
	"lab/inspect/splitbrain":     {[]string{"lab", "lab/etcd"}, "one judgement, for labs and for hosts without one"},
	"lab/inspect/cause":          {[]string{"lab", "lab/etcd"}, "one table, for labs and for hosts without one"},
	"lab/inspect/knownbugs":      {[]string{"lab/etcd"}, "a table about releases"},
	"lab/kube":                   {[]string{"lab", "lab/hostfs", "lab/address", "lab/cache", "lab/etcd", "lab/kube"}, "Kubernetes knowledge stands on hosts, and its etcd on ours"},
	"lab/load":                   {[]string{"lab", "lab/etcd", "lab/kube"}, "clients know the cluster, not the drill"},
	"lab/operation":              {[]string{"lab", "lab/hostfs"}, "how operations survive, whatever they do"},
	"lab/backup":                 {[]string{"lab", "lab/etcd", "lab/inspect/splitbrain", "lab/kube", "lab/operation"}, "a backup is saved and kept whatever it is for, and refused in the middle of an operation"},
	"lab/recovery/rebuild":       {[]string{"lab", "lab/address", "lab/etcd", "lab/kube", "lab/backup"}, "what new hosts get follows from a backup, whatever puts it there"},
	"lab/recovery":               {[]string{"lab", "lab/hostfs", "lab/recovery/rebuild", "lab/address", "lab/etcd", "lab/inspect/cause", "lab/inspect/splitbrain", "lab/inspect/knownbugs", "lab/kube", "lab/operation", "lab/backup"}, "operations see hosts, cluster and backups, not the drill"},
	"lab/rehearsal":              {[]string{"lab", "lab/etcd", "lab/kube", "lab/operation", "lab/recovery", "lab/backup"}, "a copy of a cluster is a lab with restored data, perhaps without the Secrets of Kubernetes"},
	"lab/inspect/found":          {[]string{"lab", "lab/address", "lab/etcd", "lab/inspect/cause", "lab/inspect/splitbrain", "lab/kube"}, "what hosts have is described before anything is known about it"},
	"lab/inspect/diagnosis":      {[]string{"lab", "lab/etcd", "lab/inspect/cause", "lab/inspect/splitbrain", "lab/inspect/knownbugs", "lab/kube", "lab/inspect/found"}, "it works without a lab"},
	"lab/judge":                  {[]string{"lab", "lab/drill"}, "a judge sees the record and what the drill expects of it"},
	"lab/hunt":                   {[]string{"lab", "lab/hostfs", "lab/drill", "lab/etcd", "lab/inspect/knownbugs", "lab/backup"}, "what to run next and what was found are functions of results, which machines share in a store; who runs drills is another matter"},
	"lab/action":                 {[]string{"lab", "lab/etcd", "lab/kube", "lab/load", "lab/operation", "lab/recovery", "lab/backup"}, "steps never see a driver"},
	"lab/fault":                  {[]string{"lab", "lab/address", "lab/etcd", "lab/kube", "lab/load", "lab/backup"}, "steps never see a driver"},
	"lab/check":                  {[]string{"lab", "lab/etcd", "lab/kube", "lab/load", "lab/backup"}, "steps never see a driver"},
	"drivers":                    {[]string{"lab", "lab/hostfs", "lab/address", "lab/drill", "lab/etcd", "lab/kube", "lab/inspect/found", "lab/inspect/splitbrain", "drivers", "fixtures"}, "drivers never see an action, a fault or a check"},
	"drivers/lifecycle":          {[]string{"lab", "lab/cache", "lab/drill", "lab/etcd", "lab/kube", "lab/operation", "drivers"}, "no lab ends in the middle of an operation"},
	"drivers/internal/host":      {[]string{"lab"}, "the way into a host is the same whatever is done there"},
	"drivers/drivertest":         {[]string{"lab", "lab/drill", "lab/etcd"}, "what makes a driver a driver knows none"},
	"fixtures":                   {nil, "files for hosts"},
	"fixtures/kind":              {[]string{"lab/kube"}, "the node image has the images that kubeadm asks for"},
	"scenarios":                  {nil, "files"},
	"reports":                    {[]string{"lab", "lab/drill", "lab/judge", "lab/hunt"}, "renderers see reports, records and findings, and the words of drills"},
	"reports/live":               {[]string{"lab", "reports"}, "it serves what reports draw"},
	"lab/teach/class":            {[]string{"lab", "reports", "reports/live"}, "it serves what reports draw, to many"},
	"cmd":                        {[]string{"lab", "drivers", "scenarios", "reports", "fixtures", "cmd/etcdrill/internal/menu", "cmd/internal"}, "commands put everything together"},
	"cmd/internal/triage":        {[]string{"lab"}, "what may run again follows from reports and messages"},
	"cmd/etcdrill/internal/menu": {nil, "a menu knows no commands"},
}

// withoutEtcd are the reports and all that they may import.
var withoutEtcd = []string{"lab", "lab/drill", "lab/judge", "reports", "reports/live"}

func TestLayers(t *testing.T) {
	root := ".."
	files := 0
	err := filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && strings.HasPrefix(d.Name(), ".") && file != root {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return nil // tests may bring layers together
		}
		rel, _ := filepath.Rel(root, file)
		dir := filepath.ToSlash(filepath.Dir(rel))
		rule := dir
		for may[rule].why == "" && rule != "." {
			rule = path.Dir(rule)
		}
		if rule == "." {
			t.Errorf("%s: no rule says what %s may import: add one to this test", rel, dir)
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		files++
		for _, i := range f.Imports {
			p, _ := strconv.Unquote(i.Path.Value)
			if strings.HasPrefix(p, "go.etcd.io/") && slices.Contains(withoutEtcd, dir) {
				t.Errorf("%s imports %s: programs that only read and draw reports would link etcd", rel, p)
			}
			ours, ok := strings.CutPrefix(p, module)
			if ok && !slices.ContainsFunc(may[rule].imports, func(a string) bool {
				return ours == a || strings.HasPrefix(ours, a+"/") && a != "lab" || a == "lab" && rule == "cmd" && strings.HasPrefix(ours, "lab/")
			}) {
				t.Errorf("%s imports %s: %s", rel, ours, may[rule].why)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if files < 20 {
		t.Errorf("looked at %d files only", files)
	}
}

// Each package says what it is for, and is small enough for one job.
func TestPackages(t *testing.T) {
	lines, described := map[string]int{}, map[string]bool{}
	err := filepath.WalkDir("..", func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && (d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".") && file != "..") {
			return filepath.SkipDir
		}
		if filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			return nil
		}
		set := token.NewFileSet()
		f, err := parser.ParseFile(set, file, nil, parser.ParseComments)
		if err == nil {
			dir := filepath.Dir(file)
			lines[dir] += set.File(f.Pos()).LineCount()
			described[dir] = described[dir] || f.Doc != nil
		}
		return err
	})
	if err != nil || len(lines) < 20 {
		t.Fatalf("%d packages: %v", len(lines), err)
	}
	for dir, n := range lines {
		most := 6000
		if dir == filepath.Join("..", "cmd", "etcdrill") {
			most = 200
		}
		if n > most || !described[dir] {
			t.Errorf("%s: %d lines, package comment: %v; want at most %d, and a comment", dir, n, described[dir], most)
		}
	}
}
