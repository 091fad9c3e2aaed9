package drill_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

type appFault struct {
	lab.Fault `yaml:"-"`
	Member    lab.Selector
	Only      lab.Selector
}

func (f *appFault) AppSelector() *lab.Selector { return &f.Member }
func (*appFault) Needs() []lab.Capability      { return nil }

func parseWithApps(text string) (*lab.Drill, error) {
	catalog := lab.Catalog{Break: map[string]func() lab.Fault{"cut": func() lab.Fault { return &appFault{} }}}
	return drill.Parse("d.yaml", []byte("apiVersion: etcdrill/v1\nkind: Drill\nname: d\ntitle: t\n"+text), catalog, nil)
}

const withApps = `apps:
  p1: &p {command: [db, "${etcd.hosts}", "${p2.port}", "${HOME}"], env: {A: "${app.dir}"}, files: {a.conf: x}}
  p2: *p
probes:
  sql: {command: [insert]}
  primary: {http: ["http://127.0.0.1:${app.port}/primary"]}
steps:
  - {break: cut, member: p1, only: serving, as: alone}
  - {break: cut, member: not primary, only: m1}
  - {break: cut, member: [p1, p2]}
expect: [outage.sql.alone < 20s, overlap.primary == 0, exits.p2 == 0]
`

func TestApps(t *testing.T) {
	d, err := parseWithApps(withApps)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(d.ListCommands(), "\n"); !strings.Contains(got, "app p2: 'A=${app.dir}' db") || !strings.Contains(got, "a.conf") || !strings.Contains(got, "probe sql: insert") {
		t.Errorf("the commands are not all shown:\n%s", got)
	}
	for _, c := range [][3]string{
		{"${etcd.hosts}", "${etcd.host}", `unknown placeholder ${etcd.host} (did you mean "etcd.hosts"?)`},
		{"${p2.port}", "${p3.port}", "unknown placeholder ${p3.port}"},
		{"p2: *p", "m2: *p", `"m2" already names a node`},
		{"p2: *p", "P 2: *p", "expected a short name"},
		{"p2: *p", "p2: {}", `"command" is missing`},
		{"a.conf", "../a.conf", "without a directory"},
		{"[insert]", "insert one", "expected a list"},
		{"{command: [insert]}", "{}", "either `http` or `command`"},
		{"http://127", "127", "expected a URL"},
		{"as: alone", "as: sql", "has the same name"},
		{"member: p1,", "member: p3,", `no node or selector named "p3"`},
		{"only: m1", "only: p1", `no node or selector named "p1"`},
		{"not primary", "not sql", `no node or selector named "not sql"`},
		{"outage.sql.alone", "outage.sql.along", `no step injects a fault named "along"`},
		{"outage.sql.alone", "outage.sq", `there is no probe "sq"`},
		{"overlap.primary", "overlap.sql", "a single target"},
		{"exits.p2", "exits.p4", "no such application"},
		{"apps:\n  p1: &p {", "cluster: {tls: off}\napps:\n  p1: &p {login: true, ", "needs a lab with TLS"},
	} {
		if _, err := parseWithApps(strings.Replace(withApps, c[0], c[1], 1)); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("with %s: %v, want %q", c[1], err, c[2])
		}
	}
	d.Cluster.Adopt = &lab.Adopt{Name: "prod", Unit: "etcd", Confirmed: "prod"}
	if err := drill.CheckAdopted(d); err == nil || !strings.Contains(err.Error(), "not allowed on the adopted") {
		t.Errorf("on an existing cluster: %v", err)
	}
}

// A damaged file is a drill or a list of problems, and what a placeholder is filled with is never read again.
func TestAppsOfAnyText(t *testing.T) {
	r := rand.New(rand.NewPCG(46, 1))
	parts := []string{"${app.dir}", "${", "}", "$", "a.b", " ", "{", "[", ":", "\n", "*p", "'"}
	for range 500 {
		at := r.IntN(len(withApps))
		text := withApps[:at] + parts[r.IntN(len(parts))] + withApps[min(len(withApps), at+r.IntN(12)):]
		if d, err := parseWithApps(text); (d == nil) == (err == nil) {
			t.Fatalf("%v, %v:\n%s", d, err, text)
		}
		if same := lab.FillPlaceholders(text, func(name string) string { return "${" + name + "}" }); same != text {
			t.Fatalf("%q became %q", text, same)
		}
	}
}
