package settings

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// etcd itself says what a configuration file means, and which one it refuses.
func TestParseConfigFile(t *testing.T) {
	const plain = "name: n1\ndata-dir: /data\n"
	for name, c := range map[string]struct {
		text string
		want map[string]string // beside those of plain
		says string            // in the error
	}{
		"empty keys":       {plain + "wal-dir:\ncors:\nclient-transport-security:\n  cert-file:\n  client-cert-auth: false\n", map[string]string{"client-transport-security/client-cert-auth": "false"}, ""},
		"letter case":      {"NAME: n1\nData-Dir: /data\nPeer-Transport-Security: {Cert-File: /a}\n", map[string]string{"peer-transport-security/cert-file": "/a"}, ""},
		"twice":            {"name: old\ndata-dir: /old\n" + plain, nil, ""},
		"twice, two cases": {"data-dir: /data\nname: n1\nName: old\n", nil, ""},
		"switches":         {plain + "enable-pprof: yes\npre-vote: off\n", map[string]string{"enable-pprof": "true", "pre-vote": "false"}, ""},
		"numbers":          {plain + "quota-backend-bytes: 8_000_000_000\nsnapshot-count: 0x10\nmax-wals: 1e1\n", map[string]string{"quota-backend-bytes": "8000000000", "snapshot-count": "16", "max-wals": "10"}, ""},
		"anchors":          {plain + "x-tls: &tls\n  auto-tls: yes\nclient-transport-security:\n  <<: *tls\n", map[string]string{"client-transport-security/auto-tls": "true"}, ""},
		"folded text":      {plain + "initial-cluster: >-\n  n1=http://a:2380\n", map[string]string{"initial-cluster": "n1=http://a:2380"}, ""},
		"JSON":             {`{"name": "n1", "data-dir": "/data", "log-outputs": ["/dev/null"]}`, map[string]string{"log-outputs": "/dev/null"}, ""},
		"as Windows saves": {"\ufeffname: n1\r\ndata-dir: /data\r\n", nil, ""},
		"documents":        {"---\n" + plain + "...\n", nil, ""},
		"unknown keys":     {plain + "no-such-key: 1\nproxy: off\n", map[string]string{"no-such-key": "1", "proxy": "false"}, ""},
		"ignored here":     {plain + "cert-file: /a\n", nil, ""},
		"a number as name": {"name: 0123\n", nil, "name: 83: etcd expects text: put it in quotes"},
		"a flag's time":    {plain + "grpc-keepalive-timeout: 40s\n", nil, "write 40000000000"},
		"no list":          {plain + "log-outputs: stderr\n", nil, "write [stderr]"},
		"a flag's number":  {plain + "snapshot-count: \"5\"\n", nil, "snapshot-count: 5: etcd expects a whole number, 0 or greater"},
		"below zero":       {plain + "max-wals: -1\n", nil, "max-wals: -1"},
		"a half":           {plain + "max-wals: 1.5\n", nil, "max-wals: 1.5"},
		"no section":       {plain + "client-transport-security: on\n", nil, "client-transport-security: true"},
		"a text as switch": {plain + "enable-pprof: \"yes\"\n", nil, "enable-pprof: yes: etcd expects true or false"},
		"no keys":          {"just text\n", nil, "expected keys"},
		"a map as name":    {"name: {a: b}\n", nil, "name: etcd expects text"},
		"no YAML":          {"name: [\n", nil, "line 1"},
	} {
		file := testenv.TempFile(t, "etcd.yaml", c.text)
		was, refused := embed.ConfigFromFile(file)
		s, err := ParseConfigFile([]byte(c.text))
		if (err == nil) != (refused == nil) || (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, and etcd says: %v. Want %q", name, err, refused, c.says)
		}
		if err != nil || refused != nil {
			continue
		}
		want := map[string]string{"name": "n1", "data-dir": "/data"}
		maps.Copy(want, c.want)
		if got := s.Flat(); !maps.Equal(got, want) {
			t.Errorf("%s: read %v, want %v", name, got, want)
		}
		compareWritten(t, name, was, s)
	}
}

// compareWritten compares what settings meant to etcd with what they mean after they were written.
func compareWritten(t *testing.T, name string, was *embed.Config, s Settings) {
	t.Helper()
	text, err := s.Text()
	if err != nil {
		t.Fatal(err)
	}
	file := testenv.TempFile(t, "etcd.yaml", text)
	is, err := embed.ConfigFromFile(file)
	if err != nil {
		t.Errorf("%s: etcd refuses what was written: %s\n%s", name, err, text)
		return
	}
	if !maps.Equal(describeConfig(is), describeConfig(was)) {
		t.Errorf("%s: etcd had\n%v\nand has\n%v\n%s", name, describeConfig(was), describeConfig(is), text)
	}
}

// A value of any kind for any key is read as etcd reads it, or refused as etcd refuses it. Keys stay in
// their order.
func TestParseConfigFileWithAnyValue(t *testing.T) {
	var keys []string
	for _, of := range settingKinds {
		for _, key := range of {
			// etcd ends the program if a URL is none, and panics at other levels of its log.
			if !strings.HasSuffix(key, "-urls") && key != "cors" && !strings.HasPrefix(key, "log-") && !strings.HasPrefix(key, "/") && isInAllReleases(key) {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	values := append([]string{"5", "-5", "1.5", "yes", "[a, b]", "[1]", "{}", "{a: b}", "18446744073709551615", `"7"`}, odd...)
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 1))
		key, value := keys[r.IntN(len(keys))], values[r.IntN(len(values))]
		text := fmt.Sprintf("zone: 1\n%s: %s\nlog-outputs: [/dev/null]\n", key, value)
		file := testenv.TempFile(t, "etcd.yaml", text)
		was, refused := embed.ConfigFromFile(file)
		s, err := ParseConfigFile([]byte(text))
		// What is valid for the key, but not a possible value, is left to etcd.
		if err != nil && refused == nil || err == nil && refused != nil && strings.Contains(refused.Error(), "unmarshal") {
			t.Errorf("%s: %s: %v, and etcd says: %v", key, value, err, refused)
		}
		if err != nil || refused != nil {
			continue
		}
		if s[0].Key != "zone" || s[len(s)-1].Key != "log-outputs" {
			t.Errorf("the order is %v", s)
		}
		compareWritten(t, key+": "+value, was, s)
	}
}
