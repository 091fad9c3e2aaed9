package lab_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// writeNested writes a value with exactly so many lists and maps inside of each other, each in
// another style, among neighbours whose texts look like structure.
func writeNested(r *rand.Rand, b *strings.Builder, depth int, indent string, brackets bool) {
	if depth == 0 {
		b.WriteString(" end\n")
		return
	}
	if brackets || r.IntN(20) == 0 {
		list := r.IntN(2) == 0
		b.WriteString(map[bool]string{true: ` ["]", '[''[', `, false: ` {"a}": '{', b: `}[list])
		if depth == 1 {
			b.WriteString("x")
		} else {
			var inner strings.Builder
			writeNested(r, &inner, depth-1, indent, true)
			b.WriteString(strings.TrimRight(inner.String(), "\n"))
		}
		b.WriteString(map[bool]string{true: "] # [[\n", false: "} # {{\n"}[list])
		if brackets { // no comment in the middle of a line
			s := b.String()
			b.Reset()
			b.WriteString(s[:strings.LastIndex(s, " #")])
		}
		return
	}
	noise := []string{"", "# - [{\n", "\n", indent + "text%d: |\n" + indent + "  [ {\n" + indent + "     - a: [\n", indent + "plain%d: it's [ a\n" + indent + "  { - b \"\n", indent + "quoted%d: \"[ \\\" {\n" + indent + " [\"\n"}
	if r.IntN(2) == 0 {
		b.WriteString("\n")
		if s := noise[r.IntN(len(noise))]; strings.Contains(s, "%d") {
			fmt.Fprintf(b, s, depth)
		} else {
			b.WriteString(s)
		}
		fmt.Fprintf(b, "%skey:", indent)
		writeNested(r, b, depth-1, indent+" ", false)
		fmt.Fprintf(b, "%safter: 1\n", indent)
		return
	}
	fmt.Fprintf(b, "\n%s- 'it''s ['\n%s- |\n%s  [[\n%s-", indent, indent, indent, indent)
	writeNested(r, b, depth-1, indent+"  ", false)
}

func TestCheckYAMLKnowsTheDepth(t *testing.T) {
	for seed := range uint64(60) {
		for depth, fits := range map[int]bool{lab.MaxYAMLDepth: true, lab.MaxYAMLDepth + 1: false} {
			var b strings.Builder
			writeNested(rand.New(rand.NewPCG(seed, 0)), &b, depth, "", false)
			text := b.String()
			if seed%3 == 0 {
				text = strings.ReplaceAll(text, "\n", "\r\n")
			}
			err := lab.CheckYAML([]byte(text), lab.MaxYAML)
			if (err == nil) != fits || err != nil && !strings.Contains(err.Error(), "too deep: expected at most 100") {
				t.Fatalf("seed %d, depth %d: %v\n%s", seed, depth, err, text)
			}
			var v any
			if err := lab.DecodeYAML([]byte(text), &v); fits && err != nil {
				t.Fatalf("seed %d: this test writes no valid YAML: %v\n%s", seed, err, text)
			}
		}
	}
}

func TestCheckYAMLRefusesBeforeAParserSeesIt(t *testing.T) {
	bomb := "a0: &a0 [x, x, x, x, x, x, x, x, x]\n"
	for i := range 12 {
		bomb += fmt.Sprintf("a%d: &a%d [%s]\n", i+1, i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
	}
	blocks := "a0: &a0\n  k: v\n"
	for i := range 30 {
		blocks += fmt.Sprintf("a%d: &a%d\n  k: *a%d\n  l: *a%d\n", i+1, i+1, i, i)
	}
	indented := ""
	for i := range 800 {
		indented += strings.Repeat(" ", i) + "a:\n"
	}
	for name, c := range map[string]struct{ text, want string }{
		"lists in brackets":  {"steps: " + strings.Repeat("[", 400_000), "line 1: too deep: expected at most 100"},
		"maps in brackets":   {"\nsteps: " + strings.Repeat("{a: ", 200_000), "line 2: too deep"},
		"both, spread":       {"steps:\n" + strings.Repeat("[\n{b:\n", 100_000), "too deep"},
		"indentation":        {indented, "line 101: too deep"},
		"lists in one line":  {strings.Repeat("- ", 200_000), "too deep"},
		"maps in one line":   {strings.Repeat("a: ", 200_000), "too deep"},
		"after a quote":      {"a: \"x\"\nb: 'it''s'\nc: " + strings.Repeat("[", 1000), "line 3: too deep"},
		"after a long text":  {"a: |\n  x\nb: " + strings.Repeat("[", 1000), "line 3: too deep"},
		"aliases in lists":   {bomb, "its aliases expand too far: expected at most 100000 values"},
		"aliases in maps":    {blocks, "its aliases expand too far"},
		"long key":           {strings.Repeat("k", 100_000) + ": [" + strings.Repeat("a,", 100_000) + "]", "too many values below long keys"},
		"many keys":          {strings.Repeat("a: 1\n", 100_000), "line 2001: too many keys: expected at most 2000 in one map"},
		"one value":          {"a: " + strings.Repeat("x", 2<<20), "too large: expected at most 1MiB"},
		"many values":        {"a: [" + strings.Repeat("x,", 1<<20) + "]", "too large: expected at most 1MiB"},
		"old Mac line ends":  {"a: 1\rb: " + strings.Repeat("[", 1000), "line 2: too deep"},
		"brackets in a text": {"a: " + strings.Repeat("x [{ ", 1000) + "\nb: |\n  " + strings.Repeat("[", 1000), ""},
		"an ordinary alias":  {"a: &a {b: c}\nd:\n" + strings.Repeat("- *a\n", 10_000), ""},
		"many documents":     {strings.Repeat("---\na: 1\n", 50_000), "line 201: too many documents: expected at most 100"},
		"many small maps":    {strings.Repeat("- a: 1\n  b: 2\n", 50_000), ""},
		"many lists":         {strings.Repeat("- [[[a], b], c]\n", 20_000), ""},
		"nothing":            {"", ""},
	} {
		text := []byte(c.text)
		var err error
		allocated := testing.AllocsPerRun(1, func() { err = lab.CheckYAML(text, lab.MaxYAML) })
		var limit *lab.YAMLError
		if (err == nil) != (c.want == "") || err != nil && (!errors.As(err, &limit) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
		if allocated > 30_000 { // an alias each at most, where a parser needs hundreds of thousands
			t.Errorf("%s: %g allocations", name, allocated)
		}
	}
}
