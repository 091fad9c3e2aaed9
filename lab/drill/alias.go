package drill

import (
	"slices"

	"github.com/goccy/go-yaml/ast"
)

// aliases are the values that anchors (&name) gave a name, so far.
type aliases map[string]ast.Node

// resolve puts values where a document refers to them by an alias (*name) or merges them (<<), so that
// no reader needs to know of these. An alias without an anchor stays.
func (a aliases) resolve(n ast.Node) ast.Node {
	switch n := n.(type) {
	case *ast.AnchorNode:
		v := a.resolve(n.Value)
		a[n.Name.GetToken().Value] = v
		return v
	case *ast.AliasNode:
		if v := a[n.Value.GetToken().Value]; v != nil {
			return v
		}
	case *ast.TagNode: // such as !!str: each value is read as what its key asks for
		if n.Value != nil && slices.Contains([]string{"!!str", "!!int", "!!float", "!!bool", "!!seq", "!!map"}, n.Start.Value) {
			return a.resolve(n.Value)
		}
	case *ast.SequenceNode:
		for i, v := range n.Values {
			n.Values[i] = a.resolve(v)
		}
	case *ast.MappingValueNode:
		if merged := a.merge([]*ast.MappingValueNode{n}); len(merged) != 1 || merged[0] != n {
			return ast.Mapping(n.Start, false, merged...)
		}
	case *ast.MappingNode:
		n.Values = a.merge(n.Values)
	}
	return n
}

// merge resolves the values of a map, and adds the entries of those that it merges. Its own
// entries win.
func (a aliases) merge(entries []*ast.MappingValueNode) []*ast.MappingValueNode {
	own := map[string]bool{}
	merges := false
	for _, kv := range entries {
		kv.Value = a.resolve(kv.Value)
		own[KeyOf(kv)] = true
		merges = merges || kv.Key.IsMergeKey()
	}
	if !merges {
		return entries
	}
	var out []*ast.MappingValueNode
	for _, kv := range entries {
		from := []ast.Node{kv.Value}
		if list, ok := kv.Value.(*ast.SequenceNode); ok {
			from = list.Values
		}
		if !kv.Key.IsMergeKey() || !slices.ContainsFunc(from, isMap) {
			out = append(out, kv)
			continue
		}
		for _, n := range from {
			for _, other := range EntriesOf(n) {
				if key := KeyOf(other); !own[key] {
					own[key] = true
					out = append(out, other)
				}
			}
		}
	}
	return out
}

func isMap(n ast.Node) bool { return EntriesOf(n) != nil }

// EntriesOf returns the entries of a map, nil if it is none.
func EntriesOf(n ast.Node) []*ast.MappingValueNode {
	switch n := n.(type) {
	case *ast.MappingNode:
		return n.Values
	case *ast.MappingValueNode:
		return []*ast.MappingValueNode{n}
	}
	return nil
}
