package drill_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/etcdrill/etcdrill/lab/drill"
)

const sample = `apiVersion: etcdrill/v1
kind: Drill
name: typed
title: A “quoted” title – with a dash
why: >
  Text that goes on
  in a second line.
tags: [quorum]
load: {clients: 2, rate: 200/s}
steps:
  - do: say
    say: hello
    within: 5s
  - break: hurt
    member: leader
    as: first
    for: 300ms
  - check: look
    after: 2
    moved: true
    alive: true
    within: 5s
    names: [one]
expect:
  - outage.first < 3s
  - lost == 0
`

func inUTF16(order binary.AppendByteOrder) func(*rand.Rand, string) string {
	return func(_ *rand.Rand, s string) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + s)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
}

// replaceSome replaces at least one of the places that match.
func replaceSome(what, by string) func(*rand.Rand, string) string {
	re := regexp.MustCompile(what)
	return func(r *rand.Rand, s string) string {
		all := re.FindAllStringIndex(s, -1)
		must, n := r.IntN(len(all)), -1
		return re.ReplaceAllStringFunc(s, func(m string) string {
			if n++; n != must && r.IntN(2) == 0 {
				return m
			}
			return re.ReplaceAllString(m, by)
		})
	}
}

func replaceAll(pairs ...string) func(*rand.Rand, string) string {
	return func(_ *rand.Rand, s string) string { return strings.NewReplacer(pairs...).Replace(s) }
}

// A drill means the same however an editor, a web page, a chat or a hand writes it.
func TestDrillsAsPeopleTypeThem(t *testing.T) {
	want, err := parse(t, sample, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*rand.Rand, string) string{
		"Windows line ends":      replaceAll("\n", "\r\n"),
		"some Windows line ends": replaceSome(`\n`, "\r\n"),
		"old Mac line ends":      replaceAll("\n", "\r"),
		"byte order mark":        func(_ *rand.Rand, s string) string { return "\ufeff" + s },
		"UTF-16":                 inUTF16(binary.LittleEndian),
		"UTF-16 big":             inUTF16(binary.BigEndian),
		"no-break indentation":   replaceSome(`(?m)^  (  )?([- a-z]+:)`, "\u00a0\u00a0$1$2"),
		"no-break behind a key":  replaceSome(`(?m)^([- ]*[a-z]+:) ([a-z0-9]+)$`, "$1\u00a0$2"),
		"no-break time":          replaceSome(`(5)(s)`, "$1\u00a0$2"),
		"dashes as bullets":      replaceSome(`(?m)^  - `, "  – "),
		"bullets":                replaceSome(`(?m)^  - `, "  •\u00a0"),
		"curly quotes":           replaceSome(`: (leader|first|hello|5s|true|look|hurt)\n`, ": “$1”\n"),
		"straight quotes":        replaceSome(`: (2|leader|5s|true|look|hurt|200/s)\b`, `: "$1"`),
		"code fence":             func(_ *rand.Rand, s string) string { return "```yaml\n" + s + "```\n" },
		"trailing marker":        func(_ *rand.Rand, s string) string { return s + "---\n" },
		"yes and no":             replaceSome(`: true\n`, ": Yes\n"),
		"on and off":             replaceSome(`: true\n`, ": ON\n"),
		"times with a space":     replaceSome(`5s`, "5 s"),
		"times in words":         replaceSome(`5s`, "5 sec"),
		"times in capitals":      replaceSome(`5s`, "5S"),
		"long times":             replaceSome(`5s`, "5 seconds"),
		"no spaces":              replaceSome(` (<|==) `, "$1"),
		"a limit in words":       replaceSome(`3s`, "3 seconds"),
		"spaces":                 replaceSome(`rate: 200/s`, "rate: 200 / s"),
		"single values":          replaceSome(`\[(\w+)\]`, "$1"),
		"a list for one":         replaceAll("member: leader", "member: [leader]"),
		"anchors":                replaceAll("within: 5s\n  - break", "within: &long 5s\n  - break", "alive: true\n    within: 5s", "alive: true\n    within: *long"),
		"merged keys":            replaceAll("    within: 5s\n  - break", "    <<: &wait {within: 5s}\n  - break", "alive: true\n    within: 5s", "alive: true\n    <<: *wait"),
		"tags":                   replaceSome(`: (leader|hello)\n`, ": !!str $1\n"),
		"capitals":               replaceAll("kind: Drill", "kind: DRILL"),
		"comments":               replaceSome(`(?m)(s|true)$`, "$1 # so"),
	} {
		for seed := range uint64(10) {
			text := change(rand.New(rand.NewPCG(seed, 0)), sample)
			got, err := parse(t, text, nil)
			if text == sample || err != nil {
				t.Errorf("%s, seed %d: changed %v, %v\n%s", name, seed, text != sample, err, text)
				break
			}
			got.Source = want.Source
			for i := range got.Steps {
				got.Steps[i].Line = want.Steps[i].Line
			}
			if strings.Contains(name, "quotes") { // only a file that can't be read as it is loses them
				got.Title = want.Title
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s, seed %d: got %+v, want %+v\n%s", name, seed, got, want, text)
				break
			}
		}
	}
}

// One mistake is one problem, at its place, with the remedy.
func TestMistakesAreExplained(t *testing.T) {
	for old, c := range map[string]struct{ now, want string }{
		"title: A “":         {"title: Quorum: “", "4:8: no valid YAML: the text has a colon in it. Put the text in quotes"},
		"    say: hello":     {"\tsay: hello", "12:1: no valid YAML: the line starts with a tab"},
		"- break: hurt":      {"-break: hurt", "a space is missing after the dash"},
		"- check: look":      {"- check:look", "a space is missing after the colon"},
		"    as: first":      {"     as: first", "not allowed in this context. Compare its indentation with the lines around it"},
		"title: A":           {"title: @A", "character that YAML reserves. Put the text in quotes"},
		"say: hello":         {"say: [a] b", "there is more text after the end of the value"},
		"200/s":              {"1.000/s", `9:26: rate: "1.000" can mean 1 or 1000: write one of them`},
		"after: 2\n":         {"after: 1,500\n", `after: "1,500" can mean 1.5 or 1500`},
		"after: 2":           {"after: 1.000.000", `after: "1.000.000": write 1000000`},
		"lost == 0":          {"acked > 1.000", `"1.000" can mean 1 or 1000`},
		"member: leader":     {"member: leeder", `15:13: there is no node or selector named "leeder" (did you mean "leader"?)`},
		"member: lead":       {"member: [m1, m7, lead", "15:18: there is no node or selector named \"m7\""},
		"moved: true":        {"moved: maybe", `20:12: moved: "maybe": expected true or false`},
		"alive: true":        {"alive: maybe", `21:12: alive: "maybe"`},
		"within: 5s\n  - b":  {"within: 5x\n  - b", `13:13: within: "5x": expected a duration such as 5s or 300ms`},
		"names: [one]":       {"names: one, two", "23:12: names: expected a list, such as [one, two]"},
		"name: typed":        {"name:", "3:6: expected a value, got nothing"},
		"steps:":             {"Steps:", `unknown key "Steps" (did you mean "steps"?)`},
		"as: first":          {"as: *first", "there is no anchor &first before it"},
		"  - lost == 0\n":    {"  - lost == 0\n---\nname: b\n", "28:1: expected one drill, found 2 documents"},
		"kind: Drill\n":      {"kind: Drill\nkind: Drill\n", `3:1: "kind" is given twice`},
		"moved: true\n    a": {"moved: true\n    moved: false\n    a", `21:5: "moved" is given twice`},
	} {
		text := strings.Replace(sample, old, c.now, 1)
		if strings.HasSuffix(c.now, "lead") {
			text = strings.Replace(text, "[m1, m7, leader", "[m1, m7, leader]", 1)
		}
		_, err := parse(t, text, nil)
		var ps drill.Problems
		if !errors.As(err, &ps) || len(ps) != 1 || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want only %q", c.now, err, c.want)
		}
	}
}

func TestProblemsHaveAnEnd(t *testing.T) {
	for name, text := range map[string]string{
		"steps":        head + "steps:\n" + strings.Repeat("- sya: x\n", 5_000),
		"expectations": head + "load: {}\nsteps: [{do: say, say: x}]\nexpect:\n" + strings.Repeat("- outage.none < 1s\n", 5_000),
		"long texts":   head + "steps: [{do: " + strings.Repeat("x", 50_000) + "}]\n",
	} {
		if _, err := parse(t, text, nil); err == nil || len(err.Error()) > 20_000 {
			t.Errorf("%s: %d bytes: %.300s", name, len(fmt.Sprint(err)), fmt.Sprint(err))
		}
	}
}

// What is too large is refused before anything copies it.
func TestLimitOfDrillFiles(t *testing.T) {
	text := []byte(head + "why: " + strings.Repeat("x", 20<<20))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := drill.Parse("d.yaml", text, catalog(), nil)
	runtime.ReadMemStats(&after)
	if err == nil || !strings.Contains(err.Error(), "too large: expected at most 1MiB") {
		t.Errorf("%.300s", fmt.Sprint(err))
	}
	if n := after.TotalAlloc - before.TotalAlloc; n > 1<<20 {
		t.Errorf("%d bytes allocated", n)
	}
}

// Twice as many steps need about twice as many allocations.
func TestStepsCostTheSame(t *testing.T) {
	count := func(steps int) float64 {
		text := head + "steps:\n" + strings.Repeat("- break: hurt\n- do: say\n  say: x\n", steps)
		return testing.AllocsPerRun(1, func() {
			if d, err := parse(t, text, nil); err != nil || len(d.Steps) != 2*steps || d.Steps[2*steps-2].As != fmt.Sprintf("hurt-%d", steps) {
				t.Fatal(err)
			}
		})
	}
	if few, many := count(300), count(2400); many > 10*few {
		t.Errorf("%g allocations, for 8 times as many steps %g", few, many)
	}
}
