package settings

import (
	"strings"
	"testing"
)

func TestOnlyAChangeThatEtcdRefusesIsInvalid(t *testing.T) {
	running := map[string]string{"max-txn-ops": "1e3"} // as a YAML file may have it
	for _, c := range []struct{ key, value, want string }{
		{key: "quota-backend-bytes", value: "8GB", want: "whole number"},
		{key: "quota-backend-bytes", value: "8589934592"},
		{key: "quota-backend-bytes", value: ""},
		{key: "max-txn-ops", value: "1e3"},
		{key: "name", value: "8GB"},
		{key: "heartbeat-interval", value: "201", want: "five times"},
		{key: "heartbeat-interval", value: "200"},
	} {
		got := FindInvalidChange(running, map[string]string{c.key: c.value})
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s=%s: got %q", c.key, c.value, got)
		}
	}
}
