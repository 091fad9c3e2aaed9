package drill

import (
	"maps"
	"reflect"
	"slices"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Override is a value that replaces the one in a drill file, or is added to it.
type Override struct {
	// Path has the keys that lead to the value, such as cluster and members.
	Path  []string
	Value string
}

// ParseWith is Parse, as if the file had these values. A Problem with one of them has line 0.
func ParseWith(file string, src []byte, catalog lab.Catalog, vars map[string]string, overrides []Override) (*lab.Drill, error) {
	return Parser{Catalog: catalog, Variables: vars, Overrides: overrides}.Parse(file, src)
}

// Parser has the arguments of ParseWith, and what else a command may know of a drill.
type Parser struct {
	Catalog   lab.Catalog
	Variables map[string]string
	Overrides []Override
	// Nodes are further names that selectors may have. CheckFits later compares them with the adopted cluster.
	Nodes []string
}

// Parse is the function of that name.
func (with Parser) Parse(file string, src []byte) (*lab.Drill, error) {
	return ReadForgiving(src, func(src []byte) (*lab.Drill, error) { return with.parseText(file, src) })
}

// override changes the document instead of the drill, so that all checks and derived values see the new values.
func (p *parse) override(root ast.Node, overrides []Override) ast.Node {
	for _, o := range overrides {
		isSetting := len(o.Path) == 3 && o.Path[0] == "cluster" && o.Path[1] == "flags"
		if isSetting {
			root = replaceNode(root, o.Path[:2], func(flags ast.Node) ast.Node { return p.dropSetting(flags, o.Path[2]) })
		}
		root = replaceNode(root, o.Path, func(ast.Node) ast.Node { return newScalar(o.Value) })
	}
	return root
}

// dropSetting returns etcd's settings as a map, however they were written, without any spelling of one of them.
func (p *parse) dropSetting(flags ast.Node, name string) ast.Node {
	if flags == nil {
		return nil
	}
	var values map[string]string
	p.setSettings(Field{Key: "flags", value: reflect.ValueOf(&values).Elem()}, flags)

	rest := ast.Mapping(flags.GetToken(), false)
	for _, other := range slices.Sorted(maps.Keys(values)) {
		if settings.KeyFor(other) != settings.KeyFor(name) {
			rest.Values = append(rest.Values, ast.MappingValue(flags.GetToken(), newScalar(other), newScalar(values[other])))
		}
	}
	return rest
}

// replaceNode copies the maps along a path, which aliases may share. replace gets nil if the file has no value there.
func replaceNode(n ast.Node, path []string, replace func(ast.Node) ast.Node) ast.Node {
	if len(path) == 0 {
		return replace(n)
	}
	isEmpty := n == nil || n.Type() == ast.NullType
	if !isEmpty && n.Type() != ast.MappingType && !isMap(n) {
		return n // The parser reports that a map is expected.
	}

	key := newScalar(path[0])
	entries := slices.Clone(EntriesOf(n))
	i := slices.IndexFunc(entries, func(kv *ast.MappingValueNode) bool { return KeyOf(kv) == path[0] })
	if i < 0 {
		i = len(entries)
		entries = append(entries, ast.MappingValue(key.Token, key, nil))
	}
	entries[i] = ast.MappingValue(entries[i].Start, entries[i].Key, replaceNode(entries[i].Value, path[1:], replace))
	return ast.Mapping(key.Token, false, entries...)
}

func newScalar(text string) *ast.StringNode {
	return ast.String(token.String(text, text, &token.Position{}))
}
