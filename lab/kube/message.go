package kube

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// tag names a field in both encodings of stored objects.
type tag struct {
	name   string
	number protowire.Number
}

// message is a stored object or a part of one, whose fields can be changed without its schema. All other fields keep their bytes.
type message interface {
	// get decodes a field into a *message, *int64, *string, *[]byte or *map[string]string. It leaves that alone if it can't.
	get(t tag, into any)
	// set takes a message, an int64, a []byte or a map[string]string.
	set(t tag, value any)
	// take copies a field, or its absence, from a message of the same encoding.
	take(t tag, from message)
	encode() []byte
}

func getField[T any](m message, t tag) (value T) {
	m.get(t, &value)
	return value
}

// storedObject is an object as an API server has written it, after decryption.
type storedObject struct {
	envelope   message // nil for JSON
	body, meta message
}

func decodeObject(data []byte) (o storedObject, ok bool) {
	if rest, isProto := bytes.CutPrefix(data, ProtoMagic); !isProto {
		o.body = decodeJSON(data)
	} else if o.envelope = decodeProto(rest); o.envelope != nil {
		o.body = getField[message](o.envelope, tag{"raw", 2})
	}
	if o.body != nil {
		o.meta = getField[message](o.body, tag{"metadata", 1})
	}
	return o, o.meta != nil
}

func (o storedObject) isProto() bool { return o.envelope != nil }

func (o storedObject) encode() []byte {
	o.body.set(tag{"metadata", 1}, o.meta)
	if !o.isProto() {
		return append(o.body.encode(), '\n')
	}
	o.envelope.set(tag{"raw", 2}, o.body)
	return slices.Concat(ProtoMagic, o.envelope.encode())
}

type jsonMessage map[string]json.RawMessage

// decodeJSON returns nil unless the data is a JSON object.
func decodeJSON(data []byte) message {
	var m jsonMessage
	if json.Unmarshal(data, &m) != nil || m == nil {
		return nil
	}
	return m
}

func (m jsonMessage) get(t tag, into any) {
	if inner, ok := into.(*message); ok {
		*inner = decodeJSON(m[t.name])
		return
	}
	_ = json.Unmarshal(m[t.name], into) // a missing field is an empty one
}

func (m jsonMessage) set(t tag, value any) {
	if entries, ok := value.(map[string]string); ok && len(entries) == 0 {
		delete(m, t.name)
		return
	}
	m[t.name], _ = json.Marshal(value) // none of the types can fail
}

func (m jsonMessage) take(t tag, from message) {
	delete(m, t.name)
	if other, ok := from.(jsonMessage); ok && other[t.name] != nil {
		m[t.name] = other[t.name]
	}
}

func (m jsonMessage) encode() []byte {
	data, _ := json.Marshal(m) // all its values are valid JSON
	return data
}

// protoMessage has all occurrences of each field, with their tags.
type protoMessage map[protowire.Number][]byte

// decodeProto returns nil unless the data is a whole message.
func decodeProto(data []byte) message {
	m := protoMessage{}
	isWhole := etcd.Fields(data, func(number protowire.Number, typ protowire.Type, body []byte) {
		m[number] = append(protowire.AppendTag(m[number], number, typ), body...)
	})
	if !isWhole {
		return nil
	}
	return m
}

func (m protoMessage) get(t tag, into any) {
	field := m[t.number]
	if field == nil {
		return
	}
	switch into := into.(type) {
	case *message:
		*into = decodeProto(descend(field, t.number))
	case *int64:
		*into = findNumber(field, t.number)
	case *string:
		*into = string(descend(field, t.number))
	case *[]byte:
		*into = descend(field, t.number)
	case *map[string]string:
		*into = map[string]string{}
		for _, entry := range findFields(field, t.number) {
			(*into)[string(descend(entry, 1))] = string(descend(entry, 2))
		}
	}
}

func (m protoMessage) set(t tag, value any) {
	var field []byte
	switch value := value.(type) {
	case message:
		field = encodeField(t.number, value.encode())
	case int64:
		field = protowire.AppendVarint(protowire.AppendTag(nil, t.number, protowire.VarintType), uint64(value))
	case []byte:
		field = encodeField(t.number, value)
	case map[string]string:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			entry := slices.Concat(encodeField(1, []byte(key)), encodeField(2, []byte(value[key])))
			field = append(field, encodeField(t.number, entry)...)
		}
	}
	m[t.number] = field
}

func (m protoMessage) take(t tag, from message) {
	other, _ := from.(protoMessage)
	m[t.number] = other[t.number]
}

func (m protoMessage) encode() (data []byte) {
	for _, number := range slices.Sorted(maps.Keys(m)) {
		data = append(data, m[number]...)
	}
	return data
}

func encodeField(number protowire.Number, body []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), body)
}
