// Package suite is `etcdrill test`: it writes a drill for each fault that etcd clients get wrong, around one program,
// and says what the report of such a drill means.
//
// A [Program] is the user's command with its probes. A [Case] is one fault with its steps and its likely causes (cases.go). The
// engine runs the drill like any other. A [Result] is what its report says about the program (result.go). A case that needs a
// probe which the program lacks is skipped, and a failure that the user has accepted doesn't fail the run.
package suite

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Program is what is tested, and how to tell that it works.
type Program struct {
	App       lab.AppSpec
	Instances int
	Setup     []string       // runs before the program starts; may be empty
	Health    *lab.ProbeSpec // holds if it works
	Leader    *lab.ProbeSpec // holds for the instance that leads
	Follows   *lab.ProbeSpec // shows the value of Key
	Key       string
	Value     string        // that is written to Key, with Token for the part that changes
	TTL       time.Duration // of its leases
	Within    time.Duration // it has to recover
	Overlap   time.Duration // of two leaders that is tolerated
	Members   int           // 0: three
	Etcd      string        // version; empty: the embedded one
}

// Token stands in Program.Value and Program.Key for a word that is new with each write.
const Token = "TOKEN"

// evidence is a set of things that can judge a fault.
type evidence int

const (
	byHealth evidence = 1 << iota
	byLeader
	byFollows
	byRivals // a leader among several instances
)

// Lacks names the flags without which nothing can judge a case. It is empty if the case can run.
func (p Program) Lacks(c Case) string {
	var flags []string
	for _, e := range []struct {
		is    evidence
		given bool
		flag  string
	}{{byHealth, p.Health != nil, "--probe"}, {byLeader, p.Leader != nil, "--leader"}, {byFollows, p.Follows != nil, "--follows"},
		{byRivals, p.Leader != nil && p.Instances > 1, "--instances 2 --leader"}} {
		if c.judges&e.is != 0 && e.given {
			flags = nil
			break
		} else if c.judges&e.is != 0 {
			flags = append(flags, e.flag)
		}
	}

	lacks := strings.Join(flags, " or ")
	if c.login && !p.App.Login {
		return strings.TrimSuffix("--login, and "+lacks, ", and ")
	}
	return lacks
}

// Drill is the drill file of a case.
func (p Program) Drill(c Case) string {
	w := &writer{Program: p}
	w.Members = cmp.Or(p.Members, 3)
	w.line("apiVersion: %s\nkind: %s\nname: test-%s\ntitle: %s", lab.APIVersion, lab.Kind, c.Name, quote(c.Title))
	w.line("why: %s", quote("If this fails, the usual cause is that "+c.Cause+". "+c.Fix))
	w.line("cluster:\n  members: %d", w.Members)
	if p.Etcd != "" {
		w.line("  etcd: %s", quote(p.Etcd))
	}

	if c.login {
		w.line("  flags: {bcrypt-cost: 4} # clientv3 logs in for each stream, which would keep a small machine busy")
	}
	w.writeApps(c.login)
	w.line("probes:")
	w.writeProbe("health", p.Health, 2*time.Second)
	w.writeProbe("leading", p.Leader, time.Second)
	w.writeProbe("value", p.Follows, time.Second)
	w.line("steps:")
	if len(p.Setup) > 0 {
		w.step("do: run, command: %s", quote(p.Setup))
	}

	w.put()
	w.step("do: start-app")
	w.Within += startTime
	w.checkAll()
	w.Within = p.Within
	c.steps(w)
	w.put()
	w.checkAll()
	if p.Leader != nil && p.Instances > 1 {
		limit := "== 0"
		if p.Overlap > 0 {
			limit = "<= " + p.Overlap.String()
		}
		w.line("expect: [overlap.leading %s]", limit)
	}
	w.line("end: {skip: only the program is tested}")
	return w.text.String()
}

// startTime is what a program gets for its start, beside the time to recover.
const startTime = 20 * time.Second

// writer writes a drill file.
type writer struct {
	Program
	text   strings.Builder
	writes int
}

func (w *writer) line(format string, args ...any) { fmt.Fprintf(&w.text, format+"\n", args...) }

func (w *writer) step(format string, args ...any) { w.line("  - {"+format+"}", args...) }

// quote writes a text or a list of texts as JSON, which YAML includes.
func quote[T string | []string](v T) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // texts can always be encoded
	return strings.TrimSpace(b.String())
}

func (w *writer) writeApps(login bool) {
	w.line("apps:\n  app1: &program\n    command: %s", quote(w.App.Command))
	writeMap := func(key string, values map[string]string) {
		for i, name := range slices.Sorted(maps.Keys(values)) {
			if i == 0 {
				w.line("    %s:", key)
			}
			w.line("      %s: %s", quote(name), quote(values[name]))
		}
	}
	writeMap("env", w.App.Env)
	writeMap("files", w.App.Files)
	w.line("    plain: %v\n    login: %v\n    restart: %v", w.App.Plain, login, w.App.Restart)
	if w.App.Bridge {
		w.line("    bridge: true")
	}
	for n := 2; n <= w.Instances; n++ {
		w.line("  app%d: *program", n)
	}
}

func (w *writer) writeProbe(name string, p *lab.ProbeSpec, timeout time.Duration) {
	switch {
	case p == nil:
	case len(p.HTTP) > 0:
		w.line("  %s: {http: %s, timeout: %s}", name, quote(p.HTTP), timeout)
	default:
		w.line("  %s: {command: %s, every: 250ms, timeout: %s}", name, quote(p.Command), 2*timeout)
	}
}

const tokenPrefix = "etcdrill-"

func (w *writer) token() string { return fmt.Sprint(tokenPrefix, w.writes) }

// nextValue returns the arguments of a step that writes a new value to the key. It is empty if none is followed.
func (w *writer) nextValue() string {
	if w.Follows == nil {
		return ""
	}
	w.writes++
	return w.lastValue()
}

func (w *writer) key() string { return quote(strings.ReplaceAll(w.Key, Token, w.token())) }

func (w *writer) lastValue() string {
	return fmt.Sprintf(", key: %s, value: %s", w.key(), quote(strings.ReplaceAll(w.Value, Token, w.token())))
}

func (w *writer) put() {
	if arguments := w.nextValue(); arguments != "" {
		w.step("do: put%s", arguments)
	}
}

func (w *writer) checkValue() {
	if w.Follows != nil {
		w.step("check: probe, name: value, says: %s, within: %s", w.token(), w.Within)
	}
}

// checkHealth and checkLeader want the probe to hold in time, and then for a while.
func (w *writer) checkHealth(steady time.Duration) {
	if w.Health != nil {
		w.step("check: probe, name: health, within: %s%s", w.Within+steady, formatTime("steady", steady))
	}
}

func (w *writer) checkLeader(steady time.Duration) {
	if w.Leader != nil {
		w.step("check: probe, name: leading, holds: one, within: %s%s", w.Within, formatTime("for", steady))
	}
}

func formatTime(key string, d time.Duration) string {
	if d == 0 {
		return ""
	}
	return fmt.Sprintf(", %s: %s", key, d)
}

func (w *writer) checkLeasedKeys() {
	w.step("check: leased-keys, optional: true, within: %s", w.Within)
}

// outlastLeases waits until a lease that is no longer renewed has expired.
func (w *writer) outlastLeases() {
	w.step("do: wait, for: %s", w.pastTTL())
	w.checkLeasedKeys()
}

// listMembers names the members from a number on.
func (w *writer) listMembers(first int) string {
	var names []string
	for n := first; n <= w.Members; n++ {
		names = append(names, fmt.Sprint("m", n))
	}
	return strings.Join(names, ", ")
}

func (w *writer) checkAll() {
	w.checkValue()
	w.checkHealth(0)
	w.checkLeader(0)
}

// pastTTL is long enough for a lease to expire, and for another instance to take over.
func (w *writer) pastTTL() time.Duration { return w.TTL + 2*time.Second }
