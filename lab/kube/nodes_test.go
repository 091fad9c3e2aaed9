package kube

import (
	"slices"
	"testing"
)

// A restore only removes a node whose kubelet it has asked, so it needs the address in each form that is stored.
func TestParseNodeAddresses(t *testing.T) {
	field := buildMessage
	at := func(kind, value string) []byte { return field(5, field(1, []byte(kind)), field(2, []byte(value))) }
	for form, x := range map[string]struct {
		data []byte
		want []string
	}{
		"protobuf":  {slices.Concat(ProtoMagic, field(2, field(3, at("InternalIP", "10.0.0.1"), at("Hostname", "one")))), []string{"10.0.0.1"}},
		"JSON":      {[]byte(`{"status": {"addresses": [{"type": "InternalIP", "address": "10.0.0.1"}, {"type": "Hostname", "address": "one"}]}}`), []string{"10.0.0.1"}},
		"encrypted": {[]byte("k8s:enc:secretbox:v1:key:10.0.0.1"), nil},
	} {
		if got := ParseNodeAddresses(x.data); !slices.Equal(got, x.want) {
			t.Errorf("%s: %q, want %q", form, got, x.want)
		}
	}
}
