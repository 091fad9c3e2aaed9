package lab_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// dropped are words that once named a concept here, with the word that names it
// now. One concept has one name, for users and in the code.
var dropped = map[string]string{
	"seat": "node", "vault": "backup", "epoch": "backup", "ledger": "cleanup log", "debt": "cleanup",
	"hands": "session", "kit": "parts", "bites": "active", "cure": "heal", "whom": "selector", "chapter": "group", "course": "operation",
}

var wordOf = regexp.MustCompile(`[A-Z]+[a-z0-9]*|[a-z0-9]+`)

// codeWord is a word that is no English one at the beginning of a sentence.
var codeWord = regexp.MustCompile(`^[a-z]+[A-Za-z]*$`)

// ordinary are names that begin sentences, in lower case.
var ordinary = []string{"etcd", "etcdctl", "etcdutl", "etcdrill", "systemd"}

// TestWords looks at the names of types, functions, keys in files and flags, and for
// comments that name another function.
func TestWords(t *testing.T) {
	names := 0
	check := func(at token.Position, what, name string) {
		names++
		for _, w := range wordOf.FindAllString(name, -1) {
			w = strings.ToLower(w)
			for _, form := range []string{w, strings.TrimSuffix(w, "s")} {
				if now, ok := dropped[form]; ok {
					t.Errorf("%s: %s %q: the word for it is %s", at, what, name, now)
					break
				}
			}
		}
	}
	err := filepath.WalkDir("..", func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && strings.HasPrefix(d.Name(), ".") && file != ".." {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return nil
		}
		set := token.NewFileSet()
		f, err := parser.ParseFile(set, file, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				check(set.Position(n.Pos()), "function", n.Name.Name)
				// A comment that begins with a word of code names its function.
				first, _, _ := strings.Cut(n.Doc.Text(), " ")
				if first != n.Name.Name && !slices.Contains(ordinary, first) && codeWord.MatchString(first) {
					t.Errorf("%s: the comment is about %s, the function is %s", set.Position(n.Pos()), first, n.Name.Name)
				}
			case *ast.TypeSpec:
				check(set.Position(n.Pos()), "type", n.Name.Name)
			case *ast.Field:
				if n.Tag == nil {
					break
				}
				tag, _ := strconv.Unquote(n.Tag.Value)
				for _, key := range []string{"yaml", "json"} {
					name, _, _ := strings.Cut(reflect.StructTag(tag).Get(key), ",")
					check(set.Position(n.Pos()), "key", name)
				}
			case *ast.CallExpr: // cmd.Flags().BoolVar(&all, "all", …)
				s, ok := n.Fun.(*ast.SelectorExpr)
				if !ok || len(n.Args) < 3 {
					break
				}
				if flags, ok := s.X.(*ast.CallExpr); !ok || !isFlags(flags) {
					break
				}
				for _, a := range n.Args[:2] {
					if l, ok := a.(*ast.BasicLit); ok && l.Kind == token.STRING {
						name, _ := strconv.Unquote(l.Value)
						check(set.Position(l.Pos()), "flag", name)
						break
					}
				}
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if names < 500 {
		t.Errorf("looked at %d names only", names)
	}
}

func isFlags(c *ast.CallExpr) bool {
	s, ok := c.Fun.(*ast.SelectorExpr)
	return ok && (s.Sel.Name == "Flags" || s.Sel.Name == "PersistentFlags")
}
