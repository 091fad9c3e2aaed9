package playground_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/clicker"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// player has `etcdrill live` running.
type player struct {
	*clicker.Page
	t    *testing.T
	ctx  context.Context
	home string
}

func play(t *testing.T) *player {
	t.Helper()
	binary := os.Getenv("ETCDRILL_BINARY")
	testenv.SkipIfQuick(t)
	if binary == "" {
		t.Skip("it runs the command: see `make test-labs`")
	}
	p := &player{t: t, ctx: testenv.Within(t, 10*time.Minute), home: t.TempDir()}
	var err error
	p.Page, err = clicker.Start(p.ctx, binary, p.home)
	p.must(err)
	t.Cleanup(func() { _ = p.Stop() }) // A test that cares has stopped it.
	_, err = p.AwaitRest(p.ctx)
	p.must(err)
	return p
}

func (p *player) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *player) await(isWanted func(clicker.View) bool) clicker.View {
	p.t.Helper()
	v, err := p.Await(testenv.Within(p.t, time.Minute), isWanted)
	p.must(err)
	return v
}

func (p *player) run(args ...string) (string, error) {
	cmd := exec.CommandContext(p.ctx, os.Getenv("ETCDRILL_BINARY"), args...)
	cmd.Env = append(os.Environ(), "ETCDRILL_HOME="+p.home, "ETCDRILL_OUT="+filepath.Join(p.home, "runs"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// save ends the playground, and returns the file and the text of its drill.
func (p *player) save() (file, text string) {
	p.t.Helper()
	saved, err := p.Ask(p.ctx, http.MethodGet, "drill", nil)
	p.must(err)
	p.must(p.Stop())
	file = filepath.Join(p.t.TempDir(), "playground.yaml")
	p.must(os.WriteFile(file, saved, 0o600))
	if out, err := p.run("validate", file); err != nil {
		p.t.Fatalf("%v: %s\n%s", err, out, saved)
	}
	return file, string(saved)
}

//test:needs labs
func TestAPlaygroundShowsOnlyItsOwnDataAndEndsWithTheCommand(t *testing.T) {
	p := play(t)
	for _, id := range []string{"", "heal/m1-down", "exec/m1", "start-over/9", "member-promote/m1"} {
		if p.Press(p.ctx, id, "", "") == nil {
			t.Errorf("%q was accepted", id)
		}
	}
	if _, err := p.Ask(p.ctx, http.MethodPost, "act", []byte(`{"words":["break","crash","m1"]}`)); err == nil {
		t.Error("it takes commands")
	}
	p.must(p.Press(p.ctx, "put/m2", "color", "blue"))
	v := p.await(func(v clicker.View) bool { return strings.Contains(v.Logs, "put color blue") })

	write := v.Controls[slices.IndexFunc(v.Controls, func(c clicker.Control) bool { return c.ID == "put/m1" })]
	typed := strings.NewReplacer("{key}", "password", "{value}", "hunter2").Replace(strings.Join(write.Command[1:], " "))
	if out, err := p.run(strings.Fields(typed)...); err != nil {
		t.Fatalf("%s: %v: %s", typed, err, out)
	}
	p.await(func(v clicker.View) bool { return v.NoLogs != "" })
	if page, err := p.Ask(p.ctx, http.MethodGet, "save", nil); err != nil || strings.Contains(string(page), "put password") {
		t.Errorf("the page has the entry of another client, or %v", err)
	}

	p.must(p.Press(p.ctx, "start-over/5", "", ""))
	p.await(func(v clicker.View) bool { return len(v.Roles) == 5 && v.NoLogs == "" })
	if out, err := p.run("live", "nowhere"); err == nil || !strings.Contains(out, "no lab") {
		t.Errorf("a lab that is missing: %v: %s", err, out)
	}
	p.must(p.Stop())
	if out, err := p.run("status"); !strings.Contains(out, "no labs") {
		t.Errorf("after its end: %v: %s", err, out)
	}
}

// clickAtRandom clicks as an impatient person does: sometimes at once, and sometimes when the cluster has had time.
func (p *player) clickAtRandom(random *rand.Rand) {
	if random.IntN(3) == 0 {
		p.must(p.Press(p.ctx, "start-over/5", "", ""))
		p.await(func(v clicker.View) bool { return len(v.Roles) == 5 && v.Leader != "" })
	}
	for i := range 8 {
		kinds := map[string][]string{}
		var names []string
		for _, c := range p.await(func(v clicker.View) bool { return len(v.Controls) > 0 }).Controls {
			kind, _, _ := strings.Cut(c.ID, "/")
			if kinds[kind] == nil || c.Heals != "" {
				names = append(names, kind)
			}
			kinds[kind] = append(kinds[kind], c.ID)
		}
		ids := kinds[names[random.IntN(len(names))]]
		if err := p.Press(p.ctx, ids[random.IntN(len(ids))], "color", fmt.Sprint("shade", i)); err != nil {
			p.t.Log(err) // The cluster has changed meanwhile.
		}
		pauses := []time.Duration{700 * time.Millisecond, 2 * time.Second, 7 * time.Second}
		time.Sleep(pauses[random.IntN(len(pauses))])
	}
	for _, m := range p.await(clicker.View.IsIdle).Moves {
		p.t.Logf("%s: %s %s", m.Story, m.State, m.Answer)
	}
}

//test:needs playground
func TestRandomClicksGiveDrillsThatPass(t *testing.T) {
	if !testenv.Requires("playground") {
		t.Skip("see `make test-playground`")
	}
	const sequences, tolerated = 30, 2
	first, _ := strconv.Atoi(os.Getenv("ETCDRILL_SEED"))
	var failed atomic.Int32
	t.Run("seed", func(t *testing.T) {
		for seed := first; seed < first+sequences; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				p := play(t)
				p.clickAtRandom(rand.New(rand.NewPCG(uint64(seed), 0)))
				file, text := p.save()
				t.Log(text)
				if out, err := p.run("run", file, "--times", "3", "--parallel", "3"); err != nil {
					failed.Add(1)
					t.Logf("its drill does not always pass: %s", out)
				}
			})
		}
	})
	t.Logf("%d of %d drills did not pass three times in three", failed.Load(), sequences)
	if failed.Load() > tolerated {
		t.Fail()
	}
}
