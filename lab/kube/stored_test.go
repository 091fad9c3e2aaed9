package kube

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// buildMessage is a field of the protocol, with a text or a message in it.
func buildMessage(number protowire.Number, content ...[]byte) []byte {
	return encodeField(number, slices.Concat(content...))
}

func TestParseStored(t *testing.T) {
	object := buildMessage(2, buildMessage(1, []byte("metadata")),
		buildMessage(2, buildMessage(1, []byte("value")), buildMessage(2, []byte("blue"))),
		protowire.AppendVarint(protowire.AppendTag(nil, 4, protowire.VarintType), 1))
	stored := append([]byte("k8s\x00"), append(buildMessage(1, []byte("type")), object...)...)
	for text, want := range map[string]string{
		string(stored): "blue", `{"data": {"value": "green"}}`: "green", "k8s\x00": "", "nothing": "", string(stored[:len(stored)-3]): "",
	} {
		if got := ParseStored([]byte(text)).Value(); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestParseType(t *testing.T) {
	head := "\n\x02v1\x12\x06Secret" // of the envelope
	for text, want := range map[string]string{
		`{"apiVersion": "policy/v1beta1", "kind": "PodSecurityPolicy"}`: "policy/v1beta1 PodSecurityPolicy",
		"k8s\x00\n" + string(rune(len(head))) + head + "\x12\x00":       "v1 Secret",
		"k8s:enc:aescbc:v1:key:xyz":                                     " ",
		"text":                                                          " ",
		"k8s\x00\n":                                                     " ",
		"":                                                              " ",
	} {
		if version, kind := ParseType([]byte(text)); version+" "+kind != want {
			t.Errorf("%q: got %s %s, want %s", text, version, kind, want)
		}
	}
}
