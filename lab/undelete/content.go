package undelete

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// content is a value without what Kubernetes changes by itself.
type content struct {
	fields   kube.Content
	isSecret bool
}

func (p *Plan) readContent(key string, stored []byte) content {
	c := content{isSecret: controlplane.IsEncrypted(stored) || strings.Contains(strings.ToLower(key), "secret")}
	var isObject bool
	if name := kube.ParseKey(key); name.IsObject() {
		c.fields, isObject = kube.ParseContent(name, p.decrypt(key, stored))
	}
	if !isObject {
		c.fields = kube.Content{{Path: "value", Value: string(stored)}}
	}
	return c
}

func (c content) sum() (sum uint64) {
	for _, f := range c.fields {
		sum = (sum*31+etcd.Sum([]byte(f.Path)))*31 + etcd.Sum([]byte(f.Value))
	}
	return sum
}

// compare returns a line for each field that would change.
func (c content) compare(wanted content) (lines []string) {
	const most = 12
	from := c.groupByPath()
	to := wanted.groupByPath()
	paths := slices.AppendSeq(slices.Collect(maps.Keys(from)), maps.Keys(to))
	slices.Sort(paths)

	for _, path := range slices.Compact(paths) {
		switch {
		case from[path] == to[path], path == kube.LastApplied:
		case c.isSecret || wanted.isSecret:
			lines = append(lines, lab.ShowKey(path)+": (secret)")
		default:
			lines = append(lines, fmt.Sprintf("%s: %s -> %s", lab.ShowKey(path), excerpt(from[path], to[path]), excerpt(to[path], from[path])))
		}
	}

	if len(lines) > most {
		return append(lines[:most], fmt.Sprintf("and %d more", len(lines)-most))
	}
	return lines
}

func (c content) groupByPath() map[string]string {
	lists := map[string][]string{}
	for _, f := range c.fields {
		lists[f.Path] = append(lists[f.Path], f.Value)
	}
	values := map[string]string{}
	for path, list := range lists {
		values[path] = strings.Join(list, ", ")
	}
	return values
}

// excerpt quotes a value. Of a long one it takes the part where it begins to differ from another.
func excerpt(value, other string) string {
	const (
		width = 40
		lead  = 10
	)
	if len(value) <= width {
		return strconv.Quote(value)
	}

	common := 0
	for common < min(len(value), len(other)) && value[common] == other[common] {
		common++
	}

	from := max(0, common-lead)
	to := min(len(value), from+width)
	text := strconv.Quote(value[from:to])
	if from > 0 {
		text = "..." + text
	}

	if to < len(value) {
		text += "..."
	}
	return text
}
