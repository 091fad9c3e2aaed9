package kube

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// templateGeneration is the annotation in which API servers count the changes of a DaemonSet's template.
const templateGeneration = "deprecated.daemonset.template.generation"

// isCounter tells whether Kubernetes counts something in an annotation, so that it must never go back.
func isCounter(annotation string) bool {
	return annotation == templateGeneration || strings.HasPrefix(annotation, "deployment.kubernetes.io/")
}

// Update returns what an API server stores when a client gives the present object the Content of the wanted one. The status and
// the rest of the metadata stay, and the generation rises if the spec changes. It is not ok unless both have one known encoding.
func Update(n Name, present, wanted []byte) (updated []byte, ok bool) {
	now, knowsPresent := decodeObject(present)
	next, knowsWanted := decodeObject(wanted)
	if !knowsPresent || !knowsWanted || now.isProto() != next.isProto() {
		return nil, false
	}
	from, _ := ParseContent(n, present)
	to, _ := ParseContent(n, wanted)
	differ := func(prefix string) bool { return !slices.Equal(from.selectFields(prefix), to.selectFields(prefix)) }

	annotations := mergeAnnotations(now.meta, next.meta)
	if count, err := strconv.Atoi(annotations[templateGeneration]); err == nil && differ("spec.template.") {
		annotations[templateGeneration] = strconv.Itoa(count + 1)
	}
	now.meta.set(tag{"annotations", 12}, annotations)
	now.meta.take(tag{"labels", 11}, next.meta)
	next.meta = now.meta
	if n.HasStatus() || !next.isProto() {
		next.body.take(tag{"status", 3}, now.body)
	}

	changesSpec := !slices.Equal(from.dropMetadata(), to.dropMetadata())
	changesReplicaSets := n.Kind() == "deployments" && differ("metadata.annotations.")
	if changesSpec || changesReplicaSets {
		next.raiseGeneration(0)
	}
	return next.encode(), true
}

func mergeAnnotations(present, wanted message) map[string]string {
	merged := map[string]string{}
	maps.Copy(merged, getField[map[string]string](wanted, tag{"annotations", 12}))
	maps.DeleteFunc(merged, func(name, _ string) bool { return isCounter(name) })
	for name, value := range getField[map[string]string](present, tag{"annotations", 12}) {
		if isCounter(name) {
			merged[name] = value
		}
	}
	return merged
}

func (c Content) selectFields(prefix string) Content {
	return slices.DeleteFunc(slices.Clone(c), func(f Field) bool { return !strings.HasPrefix(f.Path, prefix) })
}

func (c Content) dropMetadata() Content {
	return slices.DeleteFunc(slices.Clone(c), func(f Field) bool { return strings.HasPrefix(f.Path, "metadata.") })
}

// RaiseGeneration gives a stored object a generation above its own and another one, so that its controller sees that it has work.
// It is not ok for an object without a generation.
func RaiseGeneration(data []byte, above int64) (raised []byte, ok bool) {
	o, ok := decodeObject(data)
	if !ok || !o.raiseGeneration(above) {
		return nil, false
	}
	return o.encode(), true
}

func (o storedObject) raiseGeneration(above int64) (hasOne bool) {
	generation := tag{"generation", 7}
	own := getField[int64](o.meta, generation)
	if own > 0 {
		o.meta.set(generation, max(own, above)+1)
	}
	return own > 0
}
