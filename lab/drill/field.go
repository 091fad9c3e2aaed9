package drill

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Field is an argument of an action, fault or check, or a key of another part of a drill. It is
// declared by a field of a struct and its tags: yaml (the key, if it is not the
// name), doc, default, need, and what values are allowed: oneof (words with
// spaces between them, or PROGRAMS for all of lab.Programs), min and max, below (a path below the lab's directory).
// The tag `zero:"no"` refuses a written 0 or "" in a struct that embeds lab.Zeros.
// A map with the tag settings has etcd's settings. For the tag slow, see SlowDown. For input, see findInputs.
type Field struct {
	Key      string
	Doc      string // names all words of OneOf
	Default  string
	Need     bool     // must be given
	Type     string   // for people: text, number, time, size, rate, yes/no, selector, list, map
	OneOf    []string // the words that are allowed; nil: any text
	Min, Max string   // limits of a number, a time or a size; empty: none
	Below    bool     // must be a path below the lab's directory
	value    reflect.Value
	name     string // in Go, and in records
	tag      reflect.StructTag

	zeros       lab.ZeroMarker // It is nil unless the struct embeds lab.Zeros.
	refusesZero bool
}

// markWritten tells the struct that the field's value was written.
func (f Field) markWritten() {
	if f.zeros != nil {
		f.zeros.MarkZero(f.Key, f.value.IsZero())
	}
}

// isWrittenZero tells whether the field was written as false, 0 or "".
func (f Field) isWrittenZero() bool {
	return f.zeros != nil && f.zeros.HasZero(f.Key) && f.value.IsZero()
}

// Set fills the field from text, as written in a drill or behind a flag.
func (f Field) Set(text string) error {
	if f.hasSettings() {
		values, err := parseSettingsFlag(text)
		f.value.Set(reflect.ValueOf(values))
		return cmp.Or(err, f.check())
	}
	if err := setText(f.value, text); err != nil {
		return err
	}
	f.useWord()
	f.markWritten()
	return f.check()
}

func (f Field) hasSettings() bool { return f.tag.Get("settings") != "" }

// IsForTests tells whether an argument only serves etcdrill's own tests, so that the manual leaves it out.
func (f Field) IsForTests() bool { return f.tag.Get("tests") != "" }

// IsPositional tells whether the command line takes an argument without its flag.
func (f Field) IsPositional() bool { return f.Need || f.tag.Get("positional") != "" }

// useWord replaces what was written by the word of OneOf that it means: YES is true, Peer is peer.
func (f Field) useWord() {
	if f.OneOf == nil {
		return
	}
	text := f.value.String()
	if i := slices.IndexFunc(f.OneOf, func(word string) bool { return strings.EqualFold(word, text) }); i >= 0 {
		f.value.SetString(f.OneOf[i])
	} else if yes, err := ParseYesNo(text); err == nil && slices.Contains(f.OneOf, strconv.FormatBool(yes)) {
		f.value.SetString(strconv.FormatBool(yes))
	}
}

// Empty tells whether the field has no value.
func (f Field) Empty() bool { return f.value.IsZero() }

// String is the field's value as one would write it, empty for a zero value that was not written.
func (f Field) String() string {
	if f.value.IsZero() && !f.isWrittenZero() {
		return ""
	}
	switch v := f.value.Interface().(type) {
	case lab.Selector:
		return v.Text
	case string:
		return lab.Quote([]string{v})
	case []string:
		return strings.Join(v, ", ")
	case map[string]string:
		var pairs []string
		for _, name := range slices.Sorted(maps.Keys(v)) {
			pairs = append(pairs, name+"="+v[name])
		}
		return strings.Join(pairs, ", ")
	}
	return fmt.Sprint(f.value.Interface())
}

// isDefault tells whether the field has its default. A selector is worth mentioning even so.
func (f Field) isDefault() bool {
	if f.Default == "" || f.Type == "selector" {
		return false
	}
	other := reflect.New(f.value.Type()).Elem()
	return setText(other, f.Default) == nil && reflect.DeepEqual(other.Interface(), f.value.Interface())
}

// Copy fills the field with the value of the same field of another struct.
func (f Field) Copy(from Field) { f.value.Set(from.value) }

// check compares the value with what the tags allow. An argument that is absent
// is fine here.
func (f Field) check() error {
	if f.refusesZero && f.isWrittenZero() {
		return errors.New("an empty value or 0 means nothing here: give another value")
	}
	if f.value.IsZero() && !f.Need && f.Default == "" {
		return nil
	}
	if f.OneOf != nil {
		if word := f.value.String(); !slices.Contains(f.OneOf, word) {
			return fmt.Errorf("%q%s: expected %s", word, SuggestWord(word, f.OneOf), f.expected())
		}
		return nil
	}
	if f.Below && !lab.IsBelow(f.value.String()) {
		return fmt.Errorf("%q: expected a relative path under the lab's directory", f.value)
	}
	if k := f.value.Kind(); f.Need && (k == reflect.Slice || k == reflect.Map) && f.value.Len() == 0 {
		return errors.New("expected at least one")
	}
	if f.Min != "" && f.compare(f.Min) < 0 || f.Max != "" && f.compare(f.Max) > 0 {
		return fmt.Errorf("%v: expected %s", f.value.Interface(), f.expected())
	}
	return nil
}

// expected says what values the tags allow.
func (f Field) expected() string {
	switch last := len(f.OneOf) - 1; {
	case last == 0:
		return f.OneOf[0]
	case last > 0:
		return strings.Join(f.OneOf[:last], ", ") + " or " + f.OneOf[last]
	case f.Max == "":
		return "at least " + f.Min
	case f.Min == "":
		return "at most " + f.Max
	}
	return f.Min + " to " + f.Max
}

// compare compares the value with a limit.
func (f Field) compare(limit string) int {
	l := reflect.New(f.value.Type()).Elem()
	if err := setText(l, limit); err != nil {
		panic(fmt.Sprintf("limit of %s: %v", f.Key, err)) // a tag in our own source is wrong
	}
	if l.CanFloat() {
		return cmp.Compare(f.value.Float(), l.Float())
	}
	return cmp.Compare(f.value.Int(), l.Int())
}

// Check finds out whether arguments are allowed: each by its tags, then all
// together by the Valid() error of their struct, if it has one.
func Check(v any) error {
	for _, f := range Fields(v) {
		if err := f.check(); err != nil {
			return lab.KeyErrorf("{"+f.Key+"}: %w", err)
		}
	}
	if c, ok := v.(lab.Validator); ok {
		return c.Valid()
	}
	return nil
}

// Fields lists the arguments in a struct, in order of declaration. v is a
// pointer to a struct; setting a Field changes it. Those of an embedded struct
// are among them.
func Fields(v any) []Field {
	rv := reflect.ValueOf(v).Elem()
	zeros, _ := v.(lab.ZeroMarker)
	declared := listDeclared(rv.Type())
	out := make([]Field, 0, len(declared))
	for _, d := range declared {
		value := rv.Field(d.index)
		if !d.isEmbedded {
			d.value, d.zeros = value, zeros
			out = append(out, d.Field)
		} else if inner := embeddedStruct(value); inner != nil {
			out = append(out, Fields(inner)...)
		}
	}
	return out
}

// embeddedStruct is the struct that an embedded field is, or that an embedded interface
// points to; nil when it points to nothing.
func embeddedStruct(v reflect.Value) any {
	if v.Kind() == reflect.Interface {
		return v.Interface()
	}
	return v.Addr().Interface()
}

// Copy copies an action, a fault or a check with its arguments. v is a pointer to a struct.
func Copy(v any) any {
	from := reflect.ValueOf(v).Elem()
	to := reflect.New(from.Type())
	to.Elem().Set(from)
	for i := range from.NumField() {
		if f := from.Field(i); f.Kind() == reflect.Interface && from.Type().Field(i).Anonymous && !f.IsNil() {
			to.Elem().Field(i).Set(reflect.ValueOf(Copy(f.Interface())))
		}
	}
	return to.Interface()
}

// Defaults fills every field of v that has a default, and of structs inside.
func Defaults(v any) {
	for _, f := range Fields(v) {
		if f.value.Kind() == reflect.Struct && f.Type == "keys" {
			Defaults(f.value.Addr().Interface())
			continue
		}
		if f.Default != "" {
			if err := f.Set(f.Default); err != nil {
				panic(fmt.Sprintf("%T: default of %s: %v", v, f.Key, err)) // a tag in our own source is wrong
			}
		}
	}
}

// FindValue returns an argument as one would write it. It is empty if v has none of that key, or is
// a record: see RestoreArguments.
func FindValue(v any, key string) string {
	if reflect.ValueOf(v).Kind() != reflect.Pointer {
		return ""
	}
	for _, f := range Fields(v) {
		if f.Key == key {
			return f.String()
		}
	}
	return ""
}

// FindSelectors returns the selector fields of an action, a fault or a check. The
// engine resolves them in place.
func FindSelectors(v any) []*lab.Selector {
	var out []*lab.Selector
	for _, f := range Fields(v) {
		if t, ok := f.value.Addr().Interface().(*lab.Selector); ok && t.Text != "" {
			out = append(out, t)
		}
	}
	return out
}

// typeName names a type for people.
func typeName(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[time.Duration]():
		return "time"
	case reflect.TypeFor[lab.Bytes](), reflect.TypeFor[lab.Bandwidth]():
		return "size"
	case reflect.TypeFor[lab.Rate]():
		return "rate"
	case reflect.TypeFor[lab.Selector]():
		return "selector"
	}
	switch t.Kind() {
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "yes/no"
	case reflect.Int, reflect.Int64, reflect.Float64:
		return "number"
	case reflect.Slice:
		return "list"
	case reflect.Map:
		return "map"
	}
	return "keys"
}

// setText fills a value from one scalar. Errors say what was expected.
func setText(v reflect.Value, text string) error {
	text = strings.TrimSpace(text)
	switch p := v.Addr().Interface().(type) {
	case *lab.Selector:
		if text == "" {
			return fmt.Errorf("expected a role or the names of members, got nothing")
		}
		*p = lab.Selector{Text: text}
		return nil
	case *time.Duration:
		return parseInto(p, ParseDuration, text)
	case *lab.Bytes:
		return parseInto(p, parseBytes, text)
	case *lab.Rate:
		return parseInto(p, parseRate, text)
	case *lab.Bandwidth:
		return parseInto(p, parseBandwidth, text)
	case *lab.Cores:
		return parseInto(p, parseCores, text)
	case *lab.RoundTrips:
		return parseInto(p, parseRoundTrips, text)
	case *map[string][]string:
		return parseInto(p, parseSites, text)
	case *lab.Expect:
		e, err := ParseExpect(text)
		*p = e
		return err
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Bool:
		b, err := ParseYesNo(text)
		if err != nil {
			return err
		}
		v.SetBool(b)
	case reflect.Int, reflect.Int64:
		if err := checkNumber(text); err != nil {
			return err
		}
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return fmt.Errorf("%q: expected a whole number", text)
		}
		v.SetInt(n)
	case reflect.Float64:
		n, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)
		if err != nil {
			return fmt.Errorf("%q: expected a number", text)
		}
		if strings.HasSuffix(text, "%") {
			n /= 100
		}
		v.SetFloat(n)
	case reflect.Slice: // on a command line: a,b,c
		parts := strings.Split(text, ",")
		s := reflect.MakeSlice(v.Type(), len(parts), len(parts))
		for i, p := range parts {
			if err := setText(s.Index(i), p); err != nil {
				return err
			}
		}
		v.Set(s)
	case reflect.Map: // on a command line: a=1,b=2
		m := reflect.MakeMap(v.Type())
		for p := range strings.SplitSeq(text, ",") {
			k, val, ok := strings.Cut(p, "=")
			if !ok {
				return fmt.Errorf("%q: expected name=value", p)
			}
			m.SetMapIndex(reflect.ValueOf(k), reflect.ValueOf(val))
		}
		v.Set(m)
	default:
		return fmt.Errorf("expected keys with values, got %q", text)
	}
	return nil
}

// parseInto leaves the value alone if the text is wrong.
func parseInto[T any](value *T, parse func(string) (T, error), text string) error {
	parsed, err := parse(text)
	if err == nil {
		*value = parsed
	}
	return err
}
