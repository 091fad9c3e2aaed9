package kube

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Content is what people set in an object, as lines such as `spec.replicas: 2`. It has neither the status nor what
// Kubernetes keeps in the metadata, so it stays the same while controllers work.
type Content []Field

// Field is one value of an object. Stored protobuf has no names, so only the common ones are known. The others have numbers.
type Field struct {
	Path, Value string
	IsQuoted    bool // it is a string in JSON, where "1" is not 1
}

// LastApplied is the annotation in which kubectl repeats the whole object, the values of a Secret included.
const LastApplied = "metadata.annotations.kubectl.kubernetes.io/last-applied-configuration"

// ParseContent reads an object as it is in etcd. It is not ok for any other value.
func ParseContent(n Name, data []byte) (c Content, ok bool) {
	if body, isProto := bytes.CutPrefix(data, ProtoMagic); isProto {
		c.addProto(n, descend(body, 2))
	} else if !c.addJSON(data) {
		return nil, false
	}
	return slices.DeleteFunc(c, func(f Field) bool {
		name, isAnnotation := strings.CutPrefix(f.Path, "metadata.annotations.")
		isEmptyMap := f.Path == "metadata.annotations" || f.Path == "metadata.labels"
		return isEmptyMap || isAnnotation && isCounter(name)
	}), true
}

func (c *Content) addJSON(data []byte) bool {
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if decoder.Decode(&object) != nil {
		return false
	}
	meta, ok := object["metadata"].(map[string]any)
	if !ok {
		return false
	}

	object["metadata"] = map[string]any{"labels": meta["labels"], "annotations": meta["annotations"]}
	delete(object, "status")
	for _, name := range slices.Sorted(maps.Keys(object)) {
		c.addValue(name, object[name])
	}
	return true
}

func (c *Content) addValue(path string, value any) {
	switch v := value.(type) {
	case nil:
	case map[string]any:
		if len(v) == 0 {
			*c = append(*c, Field{Path: path, Value: "{}"})
		}
		for _, name := range slices.Sorted(maps.Keys(v)) {
			c.addValue(path+"."+name, v[name])
		}
	case string:
		*c = append(*c, Field{Path: path, Value: v, IsQuoted: true})
	case []any:
		if len(v) == 0 {
			*c = append(*c, Field{Path: path, Value: "[]"})
		}
		for i, item := range v {
			c.addValue(fmt.Sprintf("%s[%d]", path, i), item)
		}
	default:
		*c = append(*c, Field{Path: path, Value: fmt.Sprint(v)})
	}
}

// HasStatus tells whether a built-in resource has a spec and a status.
func (n Name) HasStatus() bool {
	const all = `certificatesigningrequests controllers cronjobs daemonsets deployments flowschemas horizontalpodautoscalers ingress jobs
minions namespaces persistentvolumeclaims persistentvolumes poddisruptionbudgets pods prioritylevelconfigurations replicasets
resourcequotas routes servicecidrs services statefulsets validatingadmissionpolicies
buildconfigs builds deploymentconfigs imagestreams podcertificaterequests resourceclaims storageversionmigrations storageversions`
	return slices.Contains(strings.Fields(all), n.Kind())
}

func (c *Content) addProto(n Name, object []byte) {
	meta := descend(object, 1)
	c.addMap("metadata.labels", findFields(meta, 11))
	c.addMap("metadata.annotations", findFields(meta, 12))

	isData := n.Kind() == "configmaps" || n.Kind() == "secrets"
	seen := repeats{}
	etcd.Fields(object, func(number protowire.Number, typ protowire.Type, body []byte) {
		switch {
		case number == 1, number == 3 && n.HasStatus():
		case number == 2 && isData:
			entry, _ := protowire.ConsumeBytes(body)
			c.addMap("data", [][]byte{entry})
		case number == 3 && n.Kind() == "configmaps":
			entry, _ := protowire.ConsumeBytes(body)
			c.addMap("binaryData", [][]byte{entry})
		case number == 2 && n.HasStatus():
			c.addField(n, "spec", typ, body)
		default:
			c.addField(n, strconv.Itoa(int(number))+seen.next(number), typ, body)
		}
	})
}

func (c *Content) addMap(path string, entries [][]byte) {
	for _, entry := range entries {
		*c = append(*c, Field{Path: path + "." + string(descend(entry, 1)), Value: string(descend(entry, 2))})
	}
}

func (c *Content) addField(n Name, path string, typ protowire.Type, body []byte) {
	const deepest = 20
	switch typ {
	case protowire.VarintType:
		number, _ := protowire.ConsumeVarint(body)
		*c = append(*c, Field{Path: path, Value: strconv.FormatInt(int64(number), 10)})
		return
	case protowire.BytesType:
		body, _ = protowire.ConsumeBytes(body)
	default:
	}

	isMessage := bytes.ContainsFunc(body, unicode.IsControl) && etcd.Fields(body, func(protowire.Number, protowire.Type, []byte) {})
	if !isMessage || strings.Count(path, ".") > deepest {
		*c = append(*c, Field{Path: path, Value: string(body)})
		return
	}
	seen := repeats{}
	etcd.Fields(body, func(number protowire.Number, typ protowire.Type, body []byte) {
		c.addField(n, path+"."+nameField(n, path, int(number))+seen.next(number), typ, body)
	})
}

// repeats counts the fields of a message. Without a schema, only a second item shows that a field is a list.
type repeats map[protowire.Number]int

// next returns the index that the next item has in a path, such as [1]. The first has none.
func (r repeats) next(number protowire.Number) string {
	r[number]++
	if r[number] == 1 {
		return ""
	}
	return fmt.Sprintf("[%d]", r[number]-1)
}

// nameField returns the name of a field of the message at a path, or else its number.
func nameField(n Name, path string, number int) string {
	var names string // in the order of their numbers
	parent, _, _ := strings.Cut(path[strings.LastIndexByte(path, '.')+1:], "[")
	switch {
	case path == "spec" && (n.Kind() == "deployments" || n.Kind() == "statefulsets"):
		names = "replicas selector template"
	case path == "spec" && n.Kind() == "daemonsets":
		names = "selector template"
	case path == "spec" && n.Kind() == "services":
		names = "ports selector clusterIP type"
	case parent == "ports" && n.Kind() == "services":
		names = "name protocol port targetPort nodePort"
	case parent == "template":
		names = "metadata spec"
	case path == "spec.template.spec":
		names = "volumes containers restartPolicy terminationGracePeriodSeconds"
	case parent == "containers":
		names = "name image command args workingDir ports env resources volumeMounts livenessProbe readinessProbe"
	case parent == "env":
		names = "name value valueFrom"
	}

	if known := strings.Fields(names); number <= len(known) {
		return known[number-1]
	}
	return strconv.Itoa(number)
}
