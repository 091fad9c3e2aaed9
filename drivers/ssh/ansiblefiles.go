package ssh

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/google/shlex"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

var section = regexp.MustCompile(`^\[([^\[\]:]+)(?::(vars|children))?\]\s*(?:[#;].*)?$`)

// readINI reads an inventory of Ansible with sections.
func (a *ansible) readINI() []entry {
	a.readSections()
	a.noteOthers()
	return a.entries()
}

func (a *ansible) readSections() {
	group, kind := "ungrouped", ""
	for i, text := range a.Lines() {
		line := strings.TrimSpace(text)
		at := word{line, i + 1, 1 + len(text) - len(strings.TrimLeft(text, " \t"))}
		if line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}
		if m := section.FindStringSubmatch(line); m != nil {
			group, kind = strings.TrimSpace(m[1]), m[2]
			a.group(group)
			continue
		}
		words, err := shlex.Split(line)
		if kind == "vars" {
			key, value, ok := strings.Cut(line, "=")
			if !ok {
				a.At(at.line, at.col, "expected NAME=VALUE in a variables section")
				continue
			}
			at.text = unquote(strings.TrimSpace(value))
			a.group(group).vars[strings.TrimSpace(key)] = at
			continue
		}
		if err != nil || len(words) == 0 {
			a.At(at.line, at.col, "a quote is not closed")
			continue
		}
		if kind == "children" {
			child := a.group(words[0])
			child.parents = append(child.parents, group)
			continue
		}
		vars := map[string]word{}
		for _, w := range words[1:] {
			key, value, ok := strings.Cut(w, "=")
			if !ok {
				a.At(at.line, at.col, "expected NAME=VALUE after the host, got "+w)
			}
			vars[key] = word{value, at.line, at.col}
		}
		a.addHosts(word{words[0], at.line, at.col}, group, vars)
	}
}

// unquote removes quotes around a value, and a comment behind it.
func unquote(value string) string {
	if value != "" && strings.ContainsRune(`"'`, rune(value[0])) {
		if end := strings.IndexByte(value[1:], value[0]); end >= 0 {
			return value[1 : 1+end]
		}
	}
	value, _, _ = strings.Cut(value, " #")
	return strings.TrimSpace(value)
}

// isAnsible tells an inventory of Ansible, which has groups at its top, from the native one.
func isAnsible(root ast.Node) bool {
	found := false
	for _, group := range drill.EntriesOf(root) {
		switch drill.KeyOf(group) {
		case "hosts", "defaults", "ssh-config":
			return false
		case "all":
			found = true
		}
		for _, part := range drill.EntriesOf(group.Value) {
			key := drill.KeyOf(part)
			found = found || key == "hosts" || key == "children" || key == "vars"
		}
	}
	return found
}

// readYAML reads an inventory of Ansible with groups as keys.
func (a *ansible) readYAML(root ast.Node) []entry {
	a.readGroups(root, "")
	a.noteOthers()
	return a.entries()
}

// pairsOrNone takes an empty value for an empty mapping.
func (a *ansible) pairsOrNone(n ast.Node, says string) []*ast.MappingValueNode {
	if _, empty := n.(*ast.NullNode); empty {
		return nil
	}
	pairs, _ := a.Pairs(n, says)
	return pairs
}

func (a *ansible) readGroups(n ast.Node, parent string) {
	for _, kv := range a.pairsOrNone(n, "expected group names, each with `hosts`, `vars` or `children`") {
		name := drill.KeyOf(kv)
		g := a.group(name)
		if parent != "" && parent != "all" {
			g.parents = append(g.parents, parent)
		}
		for _, part := range a.pairsOrNone(kv.Value, "expected `hosts`, `vars` or `children`") {
			switch drill.KeyOf(part) {
			case "hosts":
				a.readHosts(part.Value, name)
			case "vars":
				maps.Copy(g.vars, a.readVars(part.Value))
			case "children":
				a.readGroups(part.Value, name)
			default:
				a.Bad(part.Key, "%q: expected `hosts`, `vars` or `children`", drill.KeyOf(part))
			}
		}
	}
}

func (a *ansible) readHosts(n ast.Node, group string) {
	for _, kv := range a.pairsOrNone(n, "expected host names, each followed by a colon") {
		at := kv.Key.GetToken().Position
		a.addHosts(word{drill.KeyOf(kv), at.Line, at.Column}, group, a.readVars(kv.Value))
	}
}

// readVars reads variables with a single value. Others say nothing about logins.
func (a *ansible) readVars(n ast.Node) map[string]word {
	out := map[string]word{}
	for _, kv := range a.pairsOrNone(n, "expected variables with values") {
		key, value := drill.KeyOf(kv), kv.Value
		at := value.GetToken().Position
		switch value := value.(type) {
		case *ast.NullNode:
		case *ast.TagNode:
			text := "{{ !vault }}" // as unknown as a template
			if inner, ok := value.Value.(ast.ScalarNode); ok && !strings.HasPrefix(value.Start.Value, "!vault") {
				text = inner.GetToken().Value
			}
			out[key] = word{text, at.Line, at.Column}
		case ast.ScalarNode:
			text, _ := a.Scalar(value)
			out[key] = word{text, at.Line, at.Column}
		}
	}
	return out
}

var ignoredByAnsible = regexp.MustCompile(`^\.|(~|\.(orig|bak|swp|cfg|retry|pyc|pyo|rpm|md|txt|rst))$`)

// readAnsibleDirectory merges the inventories in a directory, as `ansible -i DIRECTORY` does.
func readAnsibleDirectory(dir string) (*Inventory, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, lab.KeyErrorf("{inventory}: %w", err)
	}
	files = slices.DeleteFunc(files, func(f fs.DirEntry) bool {
		info, err := os.Stat(filepath.Join(dir, f.Name())) // group_vars is often a link
		return ignoredByAnsible.MatchString(f.Name()) || err == nil && info.IsDir()
	})
	switch len(files) {
	case 0:
		return nil, lab.KeyErrorf("{inventory}: %s is a directory without an inventory file", dir)
	case 1:
		return ReadInventory(filepath.Join(dir, files[0].Name()))
	}

	a := newAnsible(nil)
	for _, f := range files {
		if err := a.addFile(filepath.Join(dir, f.Name())); err != nil {
			return nil, err
		}
	}

	all := filepath.Join(dir, "*")
	a.reader = &reader{Reader: drill.NewReader(all, nil), file: all}
	a.noteOthers()
	inv, err := a.finish(a.entries(), newAliases(""), ansibleINI)
	if err == nil {
		inv.File = dir
	}
	return inv, err
}

func (a *ansible) addFile(file string) error {
	src, err := lab.ReadInput(file, lab.MaxYAML)
	if err != nil {
		return lab.KeyErrorf("{inventory}: %w", err)
	}
	if bytes.HasPrefix(src, []byte("#!")) {
		return lab.KeyErrorf("{inventory}: etcdrill doesn't run %s. Save the output of ansible-inventory --list --yaml, and name that", file)
	}

	a.reader = &reader{Reader: drill.NewReader(file, src), file: file}
	if findFormat(a.Lines()) == ansibleINI {
		a.readSections()
	} else if root := a.Root("inventory"); root != nil {
		a.readGroups(root, "")
	}
	return a.Err()
}
