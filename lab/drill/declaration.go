package drill

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/etcdrill/etcdrill/lab"
)

// declaration is what a struct's type says about one of its fields.
type declaration struct {
	Field      // without a value
	index      int
	isEmbedded bool
}

// declarations has the result of listDeclared for each type. Reading tags would be half of the time to parse a drill.
var declarations sync.Map

func listDeclared(t reflect.Type) []declaration {
	if known, ok := declarations.Load(t); ok {
		return known.([]declaration)
	}

	var all []declaration
	for sf := range t.Fields() {
		if sf.Tag.Get("yaml") != "-" && sf.IsExported() {
			all = append(all, declaration{Field: readTags(sf), index: sf.Index[0], isEmbedded: sf.Anonymous})
		}
	}
	declarations.Store(t, all)
	return all
}

func readTags(sf reflect.StructField) Field {
	f := Field{
		Key:         cmp.Or(sf.Tag.Get("yaml"), strings.ToLower(sf.Name)),
		Doc:         sf.Tag.Get("doc"),
		Default:     sf.Tag.Get("default"),
		Need:        sf.Tag.Get("need") != "",
		Type:        typeName(sf.Type),
		OneOf:       listAllowed(sf.Tag.Get("oneof")),
		Min:         sf.Tag.Get("min"),
		Max:         sf.Tag.Get("max"),
		Below:       sf.Tag.Get("below") != "",
		name:        sf.Name,
		tag:         sf.Tag,
		refusesZero: sf.Tag.Get("zero") == "no",
	}
	if slices.ContainsFunc(f.OneOf, func(w string) bool { return !strings.Contains(f.Doc, w) }) {
		f.Doc += ": " + f.expected()
	}
	return f
}

// listAllowed reads the tag oneof. The result has no room to append to, because all values of a type share it.
func listAllowed(tag string) (words []string) {
	if tag != "PROGRAMS" {
		return slices.Clip(slices.Collect(strings.FieldsSeq(tag)))
	}
	for _, p := range lab.Programs {
		words = append(words, p.Name)
	}
	return slices.Clip(words)
}
