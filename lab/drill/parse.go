package drill

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sort"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Problem is one thing wrong with a drill file.
type Problem struct {
	File      string
	Line, Col int
	What      string // what is wrong, what was expected, what to do
	Source    string // the line it stands on
}

func (p Problem) String() string {
	s := fmt.Sprintf("%s:%d:%d: %s", p.File, p.Line, p.Col, p.What)
	if p.Source != "" {
		source, col := []rune(p.Source), max(0, p.Col-1)
		if from := min(col, len(source)) - 60; len(source) > 200 && from > 0 { // a line may be very long
			source, col = append([]rune("…"), source[from:]...), col-from+1
		}
		if len(source) > 200 {
			source = append(source[:200:200], '…')
		}
		s += fmt.Sprintf("\n  %4d | %s\n       | %s^", p.Line, string(source), strings.Repeat(" ", col))
	}
	return s
}

// Problems is everything wrong with a drill file, in order of line.
type Problems []Problem

func (p Problems) Error() string {
	var b strings.Builder
	for i, x := range p {
		if i > 0 {
			b.WriteByte('\n')
		}
		b.WriteString(x.String())
	}
	return b.String()
}

// Parse reads a drill and checks it against a catalog. file names it in
// errors. vars fills ${var:NAME}; a variable that is not set and has no
// default (${var:NAME:-default}) is a problem. The error is a Problems with
// everything found, or nil.
func Parse(file string, src []byte, catalog lab.Catalog, vars map[string]string) (*lab.Drill, error) {
	return ParseWith(file, src, catalog, vars, nil)
}

func (with Parser) parseText(file string, src []byte) (*lab.Drill, error) {
	p := &parse{Reader: NewReader(file, src), catalog: with.Catalog, vars: with.Variables, nodes: with.Nodes,
		names: map[string]int{}, last: map[string]int{}, selectors: map[*lab.Selector][]word{}}
	d := &lab.Drill{File: file, Source: p.Reader.text}
	p.stepNames = map[string]int{}
	Defaults(d)
	if root := p.Root("drill"); root != nil {
		if _, ok := p.Pairs(root, "a drill: expected keys with values"); ok {
			root = p.override(root, with.Overrides)
			p.fill(d, root, nil)
			p.finish(d, root)
		}
	}
	if err := p.Err(); err != nil {
		return nil, err
	}
	d.Variables = p.filled
	return d, nil
}

type parse struct {
	*Reader
	catalog lab.Catalog
	vars    map[string]string
	nodes   []string       // see Parser
	names   map[string]int // faults that are or were in place, with the line of their break
	last    map[string]int // number that a fault without a name got last, by its word

	stepNames map[string]int    // other steps with `as`, with their lines
	filled    map[string]string // the variables that were used, with their values

	selectors map[*lab.Selector][]word
	measures  []word         // of questions
	ended     map[string]int // faults that an exercise has ended, with its line

	// A fault that does not exist has no name of its own, so a name that heal or
	// expect gives may be its.
	unnamed bool
}

// word is a word of the file, with its place.
type word struct {
	node ast.Node
	text string
}

// fill sets v's fields from a mapping. It ignores the keys in skip.
func (p *parse) fill(v any, n ast.Node, skip map[string]string) {
	fields := Fields(v)
	given, wrong := map[string]bool{}, false
	var unknown []string
	entries, ok := p.Pairs(n, "here: expected keys with values")
	if !ok {
		return
	}
	for _, kv := range entries {
		if p.more {
			return
		}
		key := KeyOf(kv)
		if given[key] {
			p.Bad(kv.Key, "%q is given twice", key)
		}
		given[key] = true
		if _, ok := skip[key]; ok {
			continue
		}
		i := slices.IndexFunc(fields, func(f Field) bool { return f.Key == key })
		if i < 0 {
			var keys []string
			for _, f := range fields {
				keys = append(keys, f.Key)
			}
			for k := range skip {
				keys = append(keys, k)
			}
			sort.Strings(keys)
			unknown = append(unknown, key)
			p.Bad(kv.Key, "unknown key %q%s", key, ListChoices(key, keys))
			continue
		}
		before := len(p.problems)
		p.setField(fields[i], kv.Value)
		fields[i].useWord()
		fields[i].markWritten()
		if err := fields[i].check(); err != nil && len(p.problems) == before {
			p.Bad(kv.Value, "%s: %s", key, err)
		}
		wrong = wrong || len(p.problems) > before
	}
	var missing []string
	why := ""
	for _, f := range fields {
		misspelt := func(key string) bool { return SuggestWord(key, []string{f.Key}) != "" }
		if f.Need && !given[f.Key] && !slices.ContainsFunc(unknown, misspelt) {
			missing, why = append(missing, f.Key), f.Doc
		}
	}
	if len(missing) == 1 {
		p.Bad(n, "%q is missing: %s", missing[0], why)
	} else if len(missing) > 1 {
		p.Bad(n, "missing: %s", strings.Join(missing, ", "))
	}
	if wrong {
		return
	}
	p.findInputs(fields, given)
	if err := complete(v); err != nil {
		p.Bad(n, "%s", err)
	}
}

// complete derives what follows from the keys of a struct, and refuses those that don't go together.
func complete(v any) error {
	switch v := v.(type) {
	case *lab.Spec:
		if err := settings.ApplyFlags(v); err != nil {
			return err
		}
		return Check(v)
	case *lab.End:
		if skips, err := ParseYesNo(v.Skip); err == nil && !skips {
			v.Skip = ""
		}
	case lab.Validator:
		return v.Valid()
	}
	return nil
}

func (p *parse) setField(f Field, n ast.Node) {
	if f.hasSettings() {
		p.setSettings(f, n)
	} else {
		p.set(f.value, n, f.Key)
	}
}

// set fills one value from one node.
func (p *parse) set(v reflect.Value, n ast.Node, key string) {
	switch v.Type() {
	case reflect.TypeFor[[]lab.Step]():
		v.Set(reflect.ValueOf(p.steps(n)))
		return
	case reflect.TypeFor[map[string][]string]():
		v.Set(reflect.ValueOf(p.sites(n)))
		return
	case reflect.TypeFor[lab.RoundTrips]():
		v.Set(reflect.ValueOf(p.roundTrips(n)))
		return
	case reflect.TypeFor[lab.Selector]():
		items := []ast.Node{n}
		s, list := n.(*ast.SequenceNode)
		if list {
			items = s.Values
		}
		var names []string
		var words []word
		for _, i := range items {
			if text, ok := p.text(i); ok {
				names, words = append(names, text), append(words, word{i, text})
			}
		}
		if list || len(names) > 0 && strings.TrimSpace(names[0]) != "" {
			selector := v.Addr().Interface().(*lab.Selector)
			selector.Text = strings.TrimSpace(strings.Join(names, ", "))
			p.selectors[selector] = words
			return
		}
		if len(names) == 0 {
			return
		}
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		Defaults(v.Interface())
		if n.Type() != ast.NullType {
			p.fill(v.Interface(), n, nil)
		}
		return
	case reflect.Struct:
		if typeName(v.Type()) == "keys" && v.Type() != reflect.TypeFor[lab.Expect]() {
			p.fill(v.Addr().Interface(), n, nil)
			return
		}
	case reflect.Slice:
		items := []ast.Node{n}
		if _, scalar := n.(ast.ScalarNode); !scalar || v.Type().Elem() != reflect.TypeFor[lab.Expect]() || n.Type() == ast.NullType {
			items, _ = p.Words(n, key+": expected a list")
		}
		s := reflect.MakeSlice(v.Type(), len(items), len(items))
		for i, item := range items {
			p.set(s.Index(i), item, key)
		}
		v.Set(s)
		return
	case reflect.Map:
		m := reflect.MakeMap(v.Type())
		entries, _ := p.Pairs(n, key+": expected keys with values")
		for _, kv := range entries {
			if m.MapIndex(reflect.ValueOf(KeyOf(kv))).IsValid() {
				p.Bad(kv.Key, "%q is given twice", KeyOf(kv))
			}
			if v.Type().Elem().Kind() == reflect.Struct {
				entry := reflect.New(v.Type().Elem())
				Defaults(entry.Interface())
				p.fill(entry.Interface(), kv.Value, nil)
				m.SetMapIndex(reflect.ValueOf(KeyOf(kv)), entry.Elem())
			} else if text, ok := p.text(kv.Value); ok {
				m.SetMapIndex(reflect.ValueOf(KeyOf(kv)), reflect.ValueOf(text))
			}
		}
		v.Set(m)
		return
	}
	if text, ok := p.text(n); ok {
		if err := setText(v, text); err != nil {
			p.Bad(n, "%s: %s", key, err)
		}
	}
}

var words = []string{"do", "break", "check", "heal", "ask", "exercise", "repeat", "parallel"}

// finish checks what no single key can know.
func (p *parse) finish(d *lab.Drill, root ast.Node) {
	node := func(key string) ast.Node {
		entries, _ := p.Pairs(root, "drill: expected keys with values")
		for _, kv := range entries {
			if KeyOf(kv) == key {
				return kv.Value
			}
		}
		return root
	}
	if d.APIVersion != "" && d.APIVersion != lab.APIVersion {
		p.Bad(node("apiVersion"), "apiVersion: %q: expected %s", d.APIVersion, lab.APIVersion)
	}
	if strings.EqualFold(d.Kind, lab.Kind) {
		d.Kind = lab.Kind
	} else if d.Kind != "" {
		p.Bad(node("kind"), "kind: %q: expected %s", d.Kind, lab.Kind)
	}
	if d.Name != "" && !drillName.MatchString(d.Name) {
		p.Bad(node("name"), "name: %q: expected lower case words and numbers with dashes", d.Name)
	}
	names := d.Cluster.NodeNames()
	if a := d.Cluster.Adopt; a != nil {
		entries, _ := p.Pairs(node("cluster"), "cluster: expected keys with values")
		for _, kv := range entries {
			if key := KeyOf(kv); key != "adopt" {
				p.Bad(kv.Key, "%s: expected `adopt` alone in `cluster`: an existing cluster is used as it is", key)
			}
		}
		// How many there are is found out, where it is not said.
		d.Cluster.Members = len(a.Hosts)
		names = (&lab.Spec{Members: cmp.Or(len(a.Hosts), 9)}).NodeNames()
	}
	for name := range d.Cluster.EtcdOf {
		if !slices.Contains(names, name) {
			p.Bad(node("cluster"), "etcd-of: there is no host %q: the lab has %s", name, strings.Join(names, ", "))
		}
	}
	names = slices.Concat(names, d.Cluster.SiteNames(), p.nodes)
	p.checkPrepare(d.Prepare)
	p.checkApps(d, node, names)
	for s := range d.Each {
		if p.more {
			break
		}
		if s.Args == nil || reflect.ValueOf(s.Args).IsNil() {
			continue
		}
		for _, t := range FindSelectors(s.Args) {
			if step, ok := s.Args.(lab.AppStep); ok && step.AppSelector() == t && !isAboutApps(d, s, t) {
				p.checkSelector(t, slices.Concat(names, slices.Sorted(maps.Keys(d.Apps))))
			} else if !isAboutApps(d, s, t) {
				p.checkSelector(t, names)
			}
		}
		if s.When != nil {
			p.checkSelector(&s.When.Member, names)
		}
		if n, ok := s.Args.(lab.CapabilityUser); ok {
			for _, need := range n.Needs() {
				if what := partsOfCluster[need]; what != "" && !slices.Contains(d.Cluster.Needs(), need) {
					p.At(s.Line, 3, fmt.Sprintf("%s %s: this lab has no %s in `cluster`", s.Kind, s.Name, what))
				}
			}
		}
	}
	if d.Load != nil {
		p.checkLoad(d, node("load"), names)
	}
	p.unnamed = p.unnamed || len(d.Steps) == 0
	for i, e := range d.Expect {
		if p.more {
			break
		}
		n := node("expect")
		if seq, ok := n.(*ast.SequenceNode); ok && i < len(seq.Values) {
			n = seq.Values[i]
		}
		if e.Term != "" { // otherwise it was said already
			p.checkTerm(n, e, d)
			p.checkReference(n, e, d)
			p.checkObjective(n, e, d)
			p.checkMeasured(n, e, d)
		}
	}
	p.checkAnswers(d.Steps)
	for _, q := range p.measures {
		if e, err := ParseTerm(q.text); err != nil {
			p.Bad(q.node, "measure: %s", err)
		} else {
			p.checkTerm(q.node, e, d)
		}
	}
}

// checkTerm refuses what a run of the drill would not measure.
func (p *parse) checkTerm(n ast.Node, e lab.Expect, d *lab.Drill) {
	if p.checkAppTerm(n, e, d) {
		return
	}
	p.checkPeriod(n, e, e.Period())
	if d.Load == nil && lab.FindTerm(e.Term).NeedsLoad() {
		p.Bad(n, "%s: needs a `load`: expectations are about what its clients saw", e.Text)
	}
}

// partsOfCluster are abilities that a lab has only if its cluster asks for them.
var partsOfCluster = map[lab.Capability]string{
	lab.CapDNS:        "DNS: set `discovery: dns`",
	lab.CapKube:       "Kubernetes: set `kubernetes: {control-planes: 1}`",
	lab.CapPods:       "kubelets: set `kubernetes: {control-planes: 1, workers: 1}`",
	lab.CapHAProxy:    "haproxy: set `kubernetes: {control-planes: 2, balancer: haproxy}`",
	lab.CapNginx:      "nginx: set `kubernetes: {control-planes: 2, balancer: nginx}`",
	lab.CapEnvoy:      "envoy: set `kubernetes: {control-planes: 2, balancer: envoy}`",
	lab.CapKeepalived: "virtual IP: set `kubernetes: {control-planes: 2, balancer: haproxy, virtual-ip: auto}`",
}

// checkSelector is CheckSelector for a value of the file.
func (p *parse) checkSelector(s *lab.Selector, nodes []string) {
	for _, w := range p.selectors[s] {
		if err := CheckSelector(strings.TrimSpace(w.text), nodes); err != nil {
			p.Bad(w.node, "%s", err)
		}
	}
}

// CheckSelector refuses a selector with a word that is neither a role nor one of
// the nodes, which no look at the cluster would ever resolve.
func CheckSelector(selector string, nodes []string) error {
	if _, ok := lab.Selectors[selector]; ok {
		return nil
	}
	for w := range strings.SplitSeq(selector, ",") {
		if w = strings.TrimSpace(w); !slices.Contains(nodes, w) {
			all := append(slices.Sorted(maps.Keys(lab.Selectors)), nodes...)
			return fmt.Errorf("there is no node or selector named %q%s", w, ListChoices(w, all))
		}
	}
	return nil
}
