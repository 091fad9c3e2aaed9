package kube

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"k8s.io/client-go/util/jsonpath"

	"github.com/etcdrill/etcdrill/lab"
)

// ReadObject reads an object of any kind from etcd. The name is NAME in the namespace default, or NAMESPACE/NAME.
func ReadObject(ctx context.Context, p *lab.Process, word, name string) (Object, error) {
	k, err := findKind(ctx, p, "", word)
	if err != nil {
		return nil, err
	}
	where, err := k.findPath(name)
	if err != nil {
		return nil, err
	}
	answer, err := Request(ctx, p, http.MethodGet, where, "", "")
	if err != nil {
		return nil, err
	}
	return decodeExactly([]byte(answer))
}

// JSONPath selects a field, as in kubectl's -o jsonpath.
type JSONPath struct{ path *jsonpath.JSONPath }

// ParseJSONPath also takes a path without its braces and its first dot.
func ParseJSONPath(text string) (JSONPath, error) {
	template := strings.TrimSpace(text)
	if !strings.Contains(template, "{") {
		template = "{." + strings.TrimPrefix(strings.TrimPrefix(template, "$"), ".") + "}"
	}
	path := jsonpath.New("")
	if err := path.Parse(template); err != nil {
		return JSONPath{}, fmt.Errorf("%q: expected a JSONPath such as .status.phase: %w", text, err)
	}
	return JSONPath{path}, nil
}

// Read returns the field as kubectl prints it. It is an error if the object has no such field.
func (f JSONPath) Read(object Object) (string, error) {
	var text strings.Builder
	err := f.path.Execute(&text, object)
	return text.String(), err
}
