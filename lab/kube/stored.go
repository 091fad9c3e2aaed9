package kube

import (
	"bytes"
	"encoding/json"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// ProtoMagic begins what API servers store in etcd, unless they are told to store JSON.
var ProtoMagic = []byte("k8s\x00")

// ParseStored reads the text of a ConfigMap as it is in etcd. What is none gives an empty
// one.
func ParseStored(data []byte) (m ConfigMap) {
	stored, found := bytes.CutPrefix(data, ProtoMagic)
	if !found {
		if json.Unmarshal(data, &m) != nil {
			return ConfigMap{}
		}
		return m
	}
	m.Data = map[string]string{}
	// The object is field 2 of the envelope. Its own field 2 has the entries of data, which
	// have a key and a value.
	for _, object := range findFields(stored, 2) {
		for _, entry := range findFields(object, 2) {
			key, value := findFields(entry, 1), findFields(entry, 2)
			if len(key) == 1 && len(value) == 1 {
				m.Data[string(key[0])] = string(value[0])
			}
		}
	}
	return m
}

// ParseType reads the apiVersion and the kind of an object as it is in etcd. They are empty for
// what is none, or encrypted.
func ParseType(data []byte) (version, kind string) {
	stored, found := bytes.CutPrefix(data, ProtoMagic)
	if !found {
		var head manifestHead
		if json.Unmarshal(data, &head) != nil {
			return "", ""
		}
		return head.APIVersion, head.Kind
	}
	for _, head := range findFields(stored, 1) { // of the envelope
		if v, k := findFields(head, 1), findFields(head, 2); len(v) == 1 && len(k) == 1 {
			return string(v[0]), string(k[0])
		}
	}
	return "", ""
}

// findFields finds all fields of a number in a message. Only texts and messages count. A
// broken message gives those before the damage.
func findFields(message []byte, number protowire.Number) [][]byte {
	var out [][]byte
	etcd.Fields(message, func(field protowire.Number, typ protowire.Type, body []byte) {
		if field == number && typ == protowire.BytesType {
			value, _ := protowire.ConsumeBytes(body)
			out = append(out, value)
		}
	})
	return out
}
