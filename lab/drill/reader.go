package drill

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"

	"github.com/etcdrill/etcdrill/lab"
)

// maxProblems are shown of one file. What follows is often a consequence of them.
const maxProblems = 50

// Reader reads a file that people write as YAML, such as a drill or an
// inventory. It gathers what is wrong with it, each with its place, so that one
// look shows all mistakes.
type Reader struct {
	file     string
	text     string
	lines    []string
	problems Problems
	more     bool // problems than there is room for
}

// NewReader makes a reader of a file with that text.
func NewReader(file string, src []byte) *Reader {
	r := &Reader{file: file}
	if len(src) > lab.MaxYAML { // nothing copies it
		r.At(1, 1, lab.TooLarge(lab.MaxYAML))
		return r
	}
	r.text = lab.DecodeText(src)
	r.lines = strings.Split(r.text, "\n")
	return r
}

// Lines are the lines of the text, as UTF-8 without line ends.
func (r *Reader) Lines() []string { return r.lines }

// Err is a Problems with all that was wrong so far, in order of line; nil when
// nothing was.
func (r *Reader) Err() error {
	if len(r.problems) == 0 {
		return nil
	}
	sort.SliceStable(r.problems, func(i, j int) bool { return r.problems[i].Line < r.problems[j].Line })
	if last := r.problems[len(r.problems)-1]; r.more {
		return append(slices.Clip(r.problems), Problem{File: r.file, Line: last.Line, Col: last.Col, What: fmt.Sprintf("there are more problems: these are the first %d", maxProblems)})
	}
	return r.problems
}

// Bad adds a problem with a node; nil is the beginning of the file.
func (r *Reader) Bad(n ast.Node, format string, args ...any) {
	line, col := 1, 1
	if m, ok := n.(*ast.MappingNode); ok && len(m.Values) > 0 {
		n = m.Values[0].Key
	}
	if n != nil {
		if t := n.GetToken(); t != nil && t.Position != nil {
			line, col = t.Position.Line, t.Position.Column
		}
	}
	r.At(line, col, fmt.Sprintf(format, args...))
}

// At adds a problem with a place, both counted from 1.
func (r *Reader) At(line, col int, what string) {
	if r.more = r.more || len(r.problems) == maxProblems; r.more {
		return
	}
	if most := 2000; len(what) > most { // it quotes what was written
		what = strings.ToValidUTF8(what[:most], "") + "…"
	}
	source := ""
	if line >= 1 && line <= len(r.lines) {
		source = strings.ReplaceAll(r.lines[line-1], "\t", " ")
	}
	problem := Problem{File: r.file, Line: line, Col: col, What: what, Source: source}
	if !slices.Contains(r.problems, problem) { // the items of a list may share a place
		r.problems = append(r.problems, problem)
	}
}

// Root parses the text, which is to hold one document, called what; nil when it
// does not. It does not refuse keys that are given twice. Aliases stand for their values already.
func (r *Reader) Root(what string) (root ast.Node) {
	defer func() { // the YAML parser has panicked on hostile input before
		if p := recover(); p != nil {
			r.At(1, 1, fmt.Sprintf("no valid YAML: %v", p))
			root = nil
		}
	}()
	if r.problems != nil {
		return nil
	}
	if limit, ok := errors.AsType[*lab.YAMLError](lab.CheckYAML([]byte(r.text), len(r.text))); ok {
		r.At(limit.Line, limit.Column, limit.What)
		return nil
	}
	f, err := parser.ParseBytes([]byte(r.text), 0, parser.AllowDuplicateMapKey())
	if err != nil {
		line, col, msg := 1, 1, err.Error()
		if e, ok := errors.AsType[yaml.Error](err); ok {
			msg = e.GetMessage()
			if t := e.GetToken(); t != nil && t.Position != nil {
				line, col = t.Position.Line, t.Position.Column
			}
		}
		if line >= 1 && line <= len(r.lines) {
			msg = explainYAML(r.lines[line-1], msg)
		}
		r.At(line, col, "no valid YAML: "+msg)
		return nil
	}
	var docs []ast.Node
	for _, d := range f.Docs {
		if d.Body != nil && d.Body.Type() != ast.CommentType {
			docs = append(docs, d.Body)
		}
	}
	switch len(docs) {
	case 0:
		r.At(1, 1, fmt.Sprintf("expected one %s, found 0 documents", what))
		return nil
	case 1:
		return aliases{}.resolve(docs[0])
	}
	r.Bad(docs[1], "expected one %s, found %d documents. The second one begins here: move it to its own file", what, len(docs))
	return nil
}

// Pairs returns the entries of a mapping. When n is none it is not ok, and says
// is the problem.
func (r *Reader) Pairs(n ast.Node, says string) (entries []*ast.MappingValueNode, ok bool) {
	if _, empty := n.(*ast.MappingNode); empty || isMap(n) {
		return EntriesOf(n), true
	}
	r.Bad(n, "%s", says)
	return nil, false
}

// Items is Pairs for a list.
func (r *Reader) Items(n ast.Node, says string) (items []ast.Node, ok bool) {
	if s, ok := n.(*ast.SequenceNode); ok {
		return s.Values, true
	}
	r.Bad(n, "%s", says)
	return nil, false
}

// Words is Items for a list of words. One word stands for a list of one. Text
// that could be several words is a problem.
func (r *Reader) Words(n ast.Node, says string) (items []ast.Node, ok bool) {
	if s, ok := n.(ast.ScalarNode); ok && s.Type() != ast.NullType {
		if text := s.GetToken().Value; !strings.ContainsAny(text, ", ") {
			return []ast.Node{n}, true
		}
		says += ", such as [one, two]"
	}
	return r.Items(n, says)
}

// Scalar returns a single value as it is written; when n is none it is a
// problem, and not ok.
func (r *Reader) Scalar(n ast.Node) (text string, ok bool) {
	switch n := n.(type) {
	case *ast.LiteralNode:
		return n.Value.Value, true
	case *ast.StringNode:
		return n.Value, true
	case *ast.NullNode:
		r.Bad(n, "expected a value, got nothing")
		return "", false
	case *ast.AliasNode:
		r.Bad(n, "%s: there is no anchor &%s before it", n, n.Value)
		return "", false
	case *ast.TagNode:
		r.Bad(n, "the tag %s isn't known here: write the value without it", n.Start.Value)
		return "", false
	case *ast.MappingNode, *ast.MappingValueNode:
		r.Bad(n, "expected a single value; a text with a colon needs quotes")
		return "", false
	case *ast.SequenceNode, *ast.AnchorNode:
		r.Bad(n, "expected a single value")
		return "", false
	}
	return n.GetToken().Value, true
}

// KeyOf is the key of an entry as it is written.
func KeyOf(kv *ast.MappingValueNode) string {
	if t := kv.Key.GetToken(); t != nil {
		return t.Value
	}
	return kv.Key.String()
}
