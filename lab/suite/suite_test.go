package suite_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/suite"
)

// Whatever flags are given, a case is skipped or is a valid drill, and the user's words arrive as they are.
func TestDrills(t *testing.T) {
	r := rand.New(rand.NewPCG(46, 2))
	word := func() string {
		parts := []string{`"`, "'", `\`, ": ", "#", "{", "]", ",", "%d", "*a", "ä", "\n", "$HOME", "<", "${app.port}"}
		return "a" + parts[r.IntN(len(parts))] + parts[r.IntN(len(parts))] + "z"
	}
	ran := map[string]bool{}
	for flags := range 32 {
		probe := func(bit int) *lab.ProbeSpec {
			return map[bool]*lab.ProbeSpec{true: {Command: []string{word(), "${app.name}"}}}[flags&bit != 0]
		}
		p := suite.Program{App: lab.AppSpec{Command: []string{word(), word()}, Env: map[string]string{"A": word()}, Login: flags&8 != 0},
			Instances: 1 + flags/16,
			Health:    probe(1), Leader: probe(2), Follows: probe(4), Key: word(), Value: suite.Token, TTL: time.Second, Within: time.Second}
		for _, c := range suite.Cases() {
			if lacks := p.Lacks(c); lacks != "" {
				if flags == 31 || !strings.HasPrefix(lacks, "--") {
					t.Errorf("%s lacks %q with flags %b", c.Name, lacks, flags)
				}
				continue
			}
			d, err := drill.Parse("d.yaml", []byte(p.Drill(c)), engine.NewCatalog(), nil)
			if err != nil || flags&7 == 0 {
				t.Fatalf("%s with flags %b: %v", c.Name, flags, err)
			}
			if app := d.Apps["app1"]; !slices.Equal(app.Command, p.App.Command) || app.Env["A"] != p.App.Env["A"] || len(d.Apps) != p.Instances {
				t.Errorf("%+v became %+v", p.App, d.Apps)
			}
			ran[c.Name] = true
		}
	}
	if len(ran) != 17 {
		t.Errorf("%d cases ran", len(ran))
	}
}

func TestExplain(t *testing.T) {
	at := new(1.0)
	healed, refused := []lab.FaultReport{{Active: at, Heal: at, Healed: at}}, []lab.FaultReport{{Healed: at}}
	for _, c := range []struct {
		name   string
		report lab.Report
		want   lab.Verdict
	}{
		{"pause", lab.Report{Verdict: lab.Pass, Faults: healed, Apps: []lab.AppReport{{LeaseTTL: 5}}}, lab.Pass},
		{"pause", lab.Report{Verdict: lab.Pass, Faults: healed, Apps: []lab.AppReport{{LeaseTTL: 60}}}, lab.Inconclusive},
		{"pause", lab.Report{Verdict: lab.Fail, Faults: healed}, lab.Fail},
		{"pause", lab.Report{Verdict: lab.Fail}, lab.Error}, // it never worked
		{"pause", lab.Report{Verdict: lab.Error, Faults: refused}, lab.Error},
		{"revoked-lease", lab.Report{Verdict: lab.Error, Faults: refused}, lab.Skipped},
		{"revoked-lease", lab.Report{Verdict: lab.Error, Faults: healed}, lab.Error},
	} {
		cases := suite.Cases()
		got := suite.Program{TTL: 5 * time.Second}.Explain(cases[slices.IndexFunc(cases, func(x suite.Case) bool {
			return x.Name == c.name
		})], &c.report)
		if got.Verdict != c.want || (got.Cause != "") != (c.want == lab.Fail) {
			t.Errorf("%s, %+v: %+v, want %s", c.name, c.report, got, c.want)
		}
	}
}

// The faults for clients never run on an existing cluster, even one that may be changed.
func TestClientFaultsSpareExistingClusters(t *testing.T) {
	adopted := &lab.Adopt{Name: "prod", Confirmed: "prod"}
	for _, name := range []string{"compaction", "revoke-lease", "silence", "no-leader", "rewind", "expire-tokens"} {
		if adopted.CheckStep(&lab.Step{Kind: "break", Name: name, Args: engine.NewCatalog().Break[name]()}) == nil {
			t.Errorf("%s is allowed", name)
		}
	}
}
