package drill_test

import (
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

type shaped struct {
	Port  string        `default:"client" oneof:"client peer" doc:"the port"`
	Mode  string        `oneof:"drop reject" doc:"drop (silence) or reject"`
	Count int           `default:"3" min:"1" max:"9" doc:"how many"`
	Delay time.Duration `min:"5ms" doc:"how long"`
	Size  lab.Bytes     `max:"1MiB" doc:"how large"`
	File  string        `below:"yes" doc:"a file"`
	Words []string      `need:"yes" doc:"some words"`
}

func TestTagsSayWhatIsAllowed(t *testing.T) {
	for text, want := range map[string]string{
		"port=peer":        "",
		"port=":            `port: "": expected client or peer`,
		"port=pear":        `port: "pear" (did you mean "peer"?): expected client or peer`,
		"mode=deny":        `mode: "deny": expected drop or reject`,
		"count=9":          "",
		"count=0":          "count: 0: expected 1 to 9",
		"count=10":         "count: 10: expected 1 to 9",
		"delay=5ms":        "",
		"delay=4ms":        "delay: 4ms: expected at least 5ms",
		"size=1MiB":        "",
		"size=2MiB":        "size: 2MiB: expected at most 1MiB",
		"file=a/b":         "",
		"file=a/..":        "expected a relative path under the lab's directory",
		"file=../b":        "expected a relative path under the lab's directory",
		"file=/etc/passwd": "expected a relative path under the lab's directory",
	} {
		v := shaped{Words: []string{"a"}}
		drill.Defaults(&v)
		if err := drill.Check(&v); err != nil {
			t.Fatalf("nothing but defaults: %v", err)
		}
		key, value, _ := strings.Cut(text, "=")
		for _, f := range drill.Fields(&v) {
			if f.Key != key {
				continue
			}
			set, all := f.Set(value), drill.Check(&v)
			for _, err := range []error{set, all} {
				if (err == nil) != (want == "") || err != nil && !strings.Contains(key+": "+err.Error(), want) {
					t.Errorf("%s: got %v, want %q", text, err, want)
				}
			}
		}
	}
	if err := drill.Check(&shaped{Port: "peer", Count: 1}); err == nil || err.Error() != "words: expected at least one" {
		t.Errorf("an empty list that must be given: %v", err)
	}
	for _, f := range drill.Fields(&shaped{}) {
		if want := map[string]string{"port": "the port: client or peer", "mode": "drop (silence) or reject"}[f.Key]; want != "" && f.Doc != want {
			t.Errorf("doc of %s: %q, want %q", f.Key, f.Doc, want)
		}
	}
}
