package drill

import (
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
)

// Schema is the JSON schema (draft 2020-12) of a drill file, for editors. It
// is made from the same structs that Parse fills, so the two cannot differ in
// what words exist; Parse checks more.
func Schema(catalog lab.Catalog) map[string]any {
	drill := object(&lab.Drill{})
	drill["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	drill["title"] = "etcdrill drill"
	props := drill["properties"].(map[string]any)
	props["apiVersion"] = map[string]any{"const": lab.APIVersion}
	props["kind"] = map[string]any{"const": lab.Kind}
	drill["$defs"] = map[string]any{
		"step":   step(catalog),
		"steps":  map[string]any{"type": "array", "minItems": 1, "items": map[string]any{"$ref": "#/$defs/step"}},
		"scalar": map[string]any{"type": []string{"string", "number", "boolean"}},
	}
	return drill
}

// object is the schema of a struct.
func object(v any) map[string]any {
	props, need := map[string]any{}, []string{}
	for _, f := range Fields(v) {
		props[f.Key] = property(f)
		if f.Need {
			need = append(need, f.Key)
		}
	}
	o := map[string]any{"type": "object", "properties": props, "additionalProperties": false}
	if len(need) > 0 {
		o["required"] = need
	}
	return o
}

// property is the schema of one field. A value may always be a string, since
// it may come from a variable.
func property(f Field) map[string]any {
	p := map[string]any{}
	t := f.value.Type()
	switch {
	case t == reflect.TypeFor[[]lab.Step]():
		p["$ref"] = "#/$defs/steps"
	case t.Kind() == reflect.Pointer:
		p = object(reflect.New(t.Elem()).Interface())
	case f.Type == "keys" && t != reflect.TypeFor[lab.Expect]():
		p = object(reflect.New(t).Interface())
	case f.hasSettings():
		p["type"] = []string{"object", "array", "string"}
	case t == reflect.TypeFor[lab.RoundTrips]():
		p["type"] = []string{"object", "string"}
	case t == reflect.TypeFor[map[string][]string]():
		p["type"], p["additionalProperties"] = "object", map[string]any{"type": []string{"array", "string"}}
	case f.Type == "list":
		p["type"], p["items"] = "array", map[string]any{"$ref": "#/$defs/scalar"}
	case f.Type == "map" && t.Elem().Kind() == reflect.Struct:
		p["type"], p["additionalProperties"] = "object", object(reflect.New(t.Elem()).Interface())
	case f.Type == "map":
		p["type"], p["additionalProperties"] = "object", map[string]any{"$ref": "#/$defs/scalar"}
	case f.Type == "selector":
		p["anyOf"] = []any{
			map[string]any{"enum": slices.Sorted(maps.Keys(lab.Selectors))},
			map[string]any{"type": "string"},
			map[string]any{"type": "array", "items": map[string]any{"type": "string"}},
		}
	case f.OneOf != nil:
		var values []any
		for _, word := range f.OneOf {
			values = append(values, word)
			if b, err := strconv.ParseBool(word); err == nil { // YAML reads it as one
				values = append(values, b, map[bool]string{true: "yes", false: "no"}[b])
			}
		}
		p["anyOf"] = []any{map[string]any{"enum": values}, map[string]any{"type": "string", "pattern": `\$\{var:`}}
	case f.Type == "yes/no":
		p["type"] = []string{"boolean", "string"}
	case f.Type == "number", f.Type == "size", f.Type == "rate":
		p["type"] = []string{"number", "string"}
	case f.Type == "time":
		p["anyOf"] = []any{map[string]any{"type": "string"}, map[string]any{"const": 0}}
	default:
		p["$ref"] = "#/$defs/scalar"
	}
	if f.Type == "number" { // where it is one, and no text with a variable
		for key, limit := range map[string]string{"minimum": f.Min, "maximum": f.Max} {
			if n, err := strconv.ParseFloat(limit, 64); err == nil {
				p[key] = n
			}
		}
	}
	if f.Doc != "" {
		p["description"] = f.Doc
	}
	if f.Default != "" {
		p["default"] = f.Default
	}
	return p
}

// step is one of: each action, fault and check with its arguments, heal, ask, exercise, repeat, parallel.
func step(catalog lab.Catalog) map[string]any {
	var each []any
	add := func(kind string, docs [][2]string, fields func(string) map[string]any, keys ...string) {
		for _, d := range docs {
			n := d[0]
			o := fields(n)
			props := o["properties"].(map[string]any)
			for _, k := range append(keys, "why") {
				if _, own := props[k]; !own {
					props[k] = map[string]any{"$ref": "#/$defs/scalar", "description": lab.StepKeys[k]}
				}
			}
			props[kind] = map[string]any{"const": n, "description": d[1]}
			need, _ := o["required"].([]string)
			o["required"] = append([]string{kind}, need...)
			each = append(each, o)
		}
	}
	add("do", ListDocs(catalog.Do), func(n string) map[string]any { return object(catalog.Do[n]()) }, "within", "for", "refused", "proves")
	add("break", ListDocs(catalog.Break), func(n string) map[string]any { return object(catalog.Break[n]()) }, "within", "for")
	for _, o := range each {
		if props := o.(map[string]any)["properties"].(map[string]any); props["break"] != nil {
			props["when"] = object(&lab.Moment{})
		}
	}
	add("check", ListDocs(catalog.Check), func(n string) map[string]any { return object(catalog.Check[n]()) }, "within", "for", "otherwise", "proves")
	scalar := map[string]any{"$ref": "#/$defs/scalar"}
	ask := object(&lab.Question{})
	ask["required"] = []string{"ask"}
	maps.Copy(ask["properties"].(map[string]any), map[string]any{"ask": scalar, "why": scalar})
	exercise := object(&lab.Exercise{})
	exercise["required"] = []string{"exercise", "solution", "goal"}
	maps.Copy(exercise["properties"].(map[string]any), map[string]any{"exercise": scalar, "why": scalar})
	each = append(each, ask, exercise,
		closedObject(map[string]any{"heal": scalar, "within": scalar, "why": scalar}, "heal"),
		closedObject(map[string]any{"repeat": scalar, "steps": map[string]any{"$ref": "#/$defs/steps"}, "why": scalar}, "repeat", "steps"),
		closedObject(map[string]any{"parallel": map[string]any{"$ref": "#/$defs/steps"}, "why": scalar}, "parallel"))
	for _, o := range each {
		props := o.(map[string]any)["properties"].(map[string]any)
		props["as"] = map[string]any{"$ref": "#/$defs/scalar", "description": lab.StepKeys["as"]}
	}
	return map[string]any{"oneOf": each}
}

func closedObject(props map[string]any, need ...string) map[string]any {
	return map[string]any{"type": "object", "properties": props, "required": need, "additionalProperties": false}
}

// ListDocs lists a table with the sentence of each entry, in order of name.
func ListDocs[V interface{ Doc() string }](table map[string]func() V) [][2]string {
	var out [][2]string
	for _, n := range slices.Sorted(maps.Keys(table)) {
		out = append(out, [2]string{n, table[n]().Doc()})
	}
	return out
}
