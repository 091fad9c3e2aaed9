package settings

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// IsForFirstStart tells that etcd reads a setting only while it has no WAL.
func IsForFirstStart(key string) bool {
	return strings.HasPrefix(key, "initial-cluster") || strings.HasPrefix(key, "discovery") || key == "proxy"
}

// ListChanges returns the values that turn one set of settings into another. An empty value removes a setting.
func ListChanges(from, to map[string]string) map[string]string {
	changes := map[string]string{}
	for key := range from {
		if to[key] == "" && from[key] != "" {
			changes[key] = ""
		}
	}
	for key, value := range to {
		if !SameValue(key, from[key], value) {
			changes[key] = value
		}
	}
	return changes
}

// EditConfigFile changes one setting in the text of a configuration file, and keeps its comments and other lines. An empty
// value removes the setting. YAML has more forms than this knows, so the caller must parse the result.
func EditConfigFile(text, key, value string) (string, error) {
	var parsed any
	if value != "" {
		var s Settings
		s.SetText(key, value)
		parsed = s.Get(key)
	}
	if json.Valid([]byte(text)) {
		return editJSON(text, key, parsed)
	}

	rendered := ""
	if parsed != nil {
		data, err := json.Marshal(parsed) // JSON is YAML that fits on a line.
		if err != nil {
			return "", err
		}
		rendered = string(data)
	}
	if !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return strings.Join(editBlock(slices.Collect(strings.Lines(text)), "", key, rendered), ""), nil
}

func editJSON(text, key string, value any) (string, error) {
	root := map[string]any{}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&root); err != nil {
		return "", err
	}
	parent := root
	if section, below, isNested := strings.Cut(key, "/"); isNested {
		if parent, _ = root[section].(map[string]any); parent == nil {
			parent = map[string]any{}
			root[section] = parent
		}
		key = below
	}
	parent[key] = value
	if value == nil {
		delete(parent, key)
	}
	data, err := json.MarshalIndent(root, "", "  ")
	return string(data) + "\n", err
}

// trailingComment follows a value on its line.
var trailingComment = regexp.MustCompile(`[ \t]+#[^"'\r\n]*`)

// editBlock edits the lines of a YAML mapping whose keys have the given indent.
func editBlock(lines []string, indent, key, value string) []string {
	name, below, isNested := strings.Cut(key, "/")
	pattern := regexp.MustCompile(`(?i)^` + indent + `["']?` + regexp.QuoteMeta(name) + `["']?[ \t]*:(\s|$)`)
	var edited []string
	isPresent := false
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		if !pattern.MatchString(line) {
			edited = append(edited, line)
			continue
		}
		isPresent = true
		body := findBody(lines[i+1:], indent)
		i += len(body)
		switch {
		case isNested:
			edited = slices.Concat(edited, []string{line}, editBlock(body, findIndent(body, indent+"  "), below, value))
		case value != "":
			edited = append(edited, fmt.Sprintf("%s%s: %s%s\n", indent, name, value, trailingComment.FindString(line)))
		}
	}

	switch {
	case isPresent || value == "":
		return edited
	case isNested:
		return append(edited, fmt.Sprintf("%s:\n  %s: %s\n", name, below, value))
	}
	return append(edited, fmt.Sprintf("%s%s: %s\n", indent, name, value))
}

// findBody returns the lines that belong to the key before them. Comments at their end belong to the next key.
func findBody(lines []string, indent string) []string {
	end := 0
	for i, line := range lines {
		switch {
		case isBlankOrComment(line):
		case strings.HasPrefix(line, indent+" "), strings.HasPrefix(line, indent+"- "):
			end = i + 1
		default:
			return lines[:end]
		}
	}
	return lines[:end]
}

func findIndent(lines []string, otherwise string) string {
	for _, line := range lines {
		if !isBlankOrComment(line) {
			return strings.TrimSuffix(line, strings.TrimLeft(line, " "))
		}
	}
	return otherwise
}

func isBlankOrComment(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '#'
}
