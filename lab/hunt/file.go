package hunt

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
)

// file is the text of a drill as keys with values, in order. Values are scalars, lists and such keys.
type file = yaml.MapSlice

// newFile makes a file, or a part of one, of keys that are each followed by their value. It leaves out
// those without a value.
func newFile(pairs ...any) file {
	var out file
	for i := 0; i < len(pairs); i += 2 {
		if v := pairs[i+1]; v != nil && v != "" && v != 0 {
			out = append(out, yaml.MapItem{Key: pairs[i], Value: v})
		}
	}
	return out
}

// readFile reads the text of a drill.
func readFile(text string) (file, error) {
	var f file
	err := lab.DecodeYAML([]byte(text), &f, yaml.UseOrderedMap())
	return f, err
}

func valueOf(f file, key string) any {
	for _, i := range f {
		if i.Key == key {
			return i.Value
		}
	}
	return nil
}

func textOf(f file, key string) string {
	if v := valueOf(f, key); v != nil {
		return fmt.Sprint(v)
	}
	return ""
}

// with returns a copy in which a key has another value. Without a value, the copy lacks the key.
func with(f file, key string, value any) file {
	out := slices.Clone(f)
	i := slices.IndexFunc(out, func(i yaml.MapItem) bool { return i.Key == key })
	switch {
	case value == nil && i >= 0:
		return slices.Delete(out, i, i+1)
	case value == nil:
		return out
	case i >= 0:
		out[i].Value = value
		return out
	}
	return append(out, yaml.MapItem{Key: key, Value: value})
}

// stepsOf lists the steps of a file, or of a repeat.
func stepsOf(f file, key string) []file {
	list, _ := valueOf(f, key).([]any)
	var out []file
	for _, s := range list {
		if step, ok := s.(file); ok {
			out = append(out, step)
		}
	}
	return out
}

func withSteps(f file, key string, steps []file) file {
	list := make([]any, len(steps))
	for i, s := range steps {
		list[i] = s
	}
	return with(f, key, list)
}

// writeFile writes a drill with one line for each step, except for long lists.
func writeFile(f file) string {
	var b strings.Builder
	for _, i := range f {
		list, ok := i.Value.([]any)
		if !ok {
			fmt.Fprintf(&b, "%v: %s\n", i.Key, writeValue(i.Value))
			continue
		}
		fmt.Fprintf(&b, "%v:\n", i.Key)
		for _, v := range list {
			fmt.Fprintf(&b, "  - %s\n", writeValue(v))
		}
	}
	return b.String()
}

func writeValue(v any) string {
	var out []string
	switch v := v.(type) {
	case file:
		for _, i := range v {
			out = append(out, fmt.Sprintf("%v: %s", i.Key, writeValue(i.Value)))
		}
		return "{" + strings.Join(out, ", ") + "}"
	case []any:
		for _, x := range v {
			out = append(out, writeValue(x))
		}
		if line := strings.Join(out, ", "); len(line) <= 100 {
			return "[" + line + "]"
		}
		return "[\n      " + strings.Join(out, ",\n      ") + "]"
	case string:
		if !isPlain.MatchString(v) || isWord.MatchString(v) {
			return strconv.Quote(v)
		}
		return v
	}
	return fmt.Sprint(v)
}

var (
	// isPlain is text that needs no quotes: words, times, sizes and rates.
	isPlain = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9 /._=-]*|[0-9]+(ms|s|m|B|KiB|MiB|/s))$`)
	// isWord is a word with a meaning of its own in YAML.
	isWord = regexp.MustCompile(`(?i)^(true|false|yes|no|on|off|y|n|null)$`)
)
