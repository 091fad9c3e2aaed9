package kube

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"
)

func TestUpdateKeepsWhatAnAPIServerKeeps(t *testing.T) {
	const counter = `"annotations":{"` + templateGeneration
	for name, c := range map[string]struct{ resource, present, wanted, want string }{
		"spec": {
			resource: "dbs",
			present:  `{"metadata":{"finalizers":["a"],"generation":2,"labels":{"l":"bad"},"uid":"new"},"more":1,"spec":0,"status":0}`,
			wanted:   `{"metadata":{"finalizers":["b"],"generation":1,"uid":"old"},"spec":9007199254740993,"status":3}`,
			want:     `{"metadata":{"finalizers":["a"],"generation":3,"uid":"new"},"spec":9007199254740993,"status":0}`,
		},
		"only a label": {
			resource: "dbs",
			present:  `{"metadata":{"generation":2}}`,
			wanted:   `{"metadata":{"generation":1,"labels":{"l":"good"}},"status":3}`,
			want:     `{"metadata":{"generation":2,"labels":{"l":"good"}}}`,
		},
		"a DaemonSet's template": {
			resource: "daemonsets",
			present:  `{"metadata":{` + counter + `":"2"},"generation":2},"spec":{"template":{"a":2}}}`,
			wanted:   `{"metadata":{` + counter + `":"1"},"generation":1},"spec":{"template":{"a":1}}}`,
			want:     `{"metadata":{` + counter + `":"3"},"generation":3},"spec":{"template":{"a":1}}}`,
		},
		"protobuf": { // generation, finalizer, spec.replicas, status.observedGeneration
			resource: "deployments",
			present:  "k8s\x00\x12\x0f\x0a\x05\x38\x05\x72\x01f\x12\x02\x08\x00\x1a\x02\x08\x05",
			wanted:   "k8s\x00\x12\x0c\x0a\x02\x38\x04\x12\x02\x08\x02\x1a\x02\x08\x04",
			want:     "k8s\x00\x12\x0f\x0a\x05\x38\x06\x72\x01f\x12\x02\x08\x02\x1a\x02\x08\x05",
		},
		"two encodings": {resource: "services", present: string(stored(t, "service")), wanted: `{"metadata":{}}`},
	} {
		got, ok := Update(Name{Resource: c.resource}, []byte(c.present), []byte(c.wanted))
		if strings.TrimSuffix(string(got), "\n") != c.want || ok != (c.want != "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestUpdateWithoutAChangeKeepsEveryByte(t *testing.T) {
	for file, resource := range map[string]string{"service": "services", "pod": "pods", "volume": "persistentvolumes"} {
		data := stored(t, file)
		if got, _ := Update(Name{Resource: resource}, data, data); !bytes.Equal(got, data) {
			t.Errorf("%q, want %q", got, data)
		}
	}
}

func TestReserveSetsOneBitWithinTheRange(t *testing.T) {
	ip := func(text string) Allocation { return Allocation{IP: netip.MustParseAddr(text)} }
	for _, c := range []struct {
		within string
		wanted Allocation
		bitmap string
	}{
		{within: "30000-32767", wanted: Allocation{Port: 30009}, bitmap: "\x02\x01"},
		{within: "30000-32767", wanted: Allocation{Port: 32768}},
		{within: "10.96.0.0/12", wanted: ip("10.96.0.10"), bitmap: "\x02\x01"},
		{within: "10.96.0.0/12", wanted: Allocation{Port: 10}},
		{within: "fd00::/64", wanted: ip("fd00::2"), bitmap: "\x03"},
		{within: "fd00::/64", wanted: ip("fd00::1:0:0")},
		{within: "", wanted: ip("10.96.0.10")},
	} {
		data, ok := c.wanted.Reserve([]byte(`{"metadata":{},"range":"` + c.within + `","data":"AQ=="}`))
		var got []byte
		if o, _ := decodeObject(data); ok {
			got = getField[[]byte](o.body, tag{"data", 3})
		}
		if string(got) != c.bitmap {
			t.Errorf("%s in %s: %q, want %q", c.wanted, c.within, got, c.bitmap)
		}
	}
}
