package teach

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// newOpenExercise is an exercise on a lab of which only the names exist.
func newOpenExercise(t *testing.T, commands ...string) *openExercise {
	c := &lab.Cluster{ID: "x", Driver: "local", Dir: t.TempDir(), Nodes: []*lab.Node{{Name: "m1"}, {Name: "m2"}}}
	for _, n := range c.Nodes {
		n.Etcd.ClientURL, n.Etcd.PeerURL = "https://"+n.Name+":2379", "https://"+n.Name+":2380"
	}
	with := &Console{Look: func(context.Context, *lab.Cluster) []lab.Status {
		return []lab.Status{{Name: "m1"}, {Name: "m2", Up: true}}
	}, Commands: func(_ context.Context, _ *lab.Cluster, words []string, allow func(Typed) error, _ func(lab.Event)) string {
		return fmt.Sprint(allow(Typed{Name: words[0]}))
	}}
	return &openExercise{Exercise: &engine.Exercise{Exercise: lab.Exercise{Commands: commands}, Cluster: c}, console: with, ctx: t.Context(), look: make(chan struct{}, 1), skipped: make(chan struct{})}
}

func TestConsoleHelp(t *testing.T) {
	x := newOpenExercise(t, "do start", "member", "restore", "restore-prefix")
	for _, name := range []string{"do stop", "etcdctl", "heal", "recover-quorum"} {
		if x.rules().allow(name) == nil {
			t.Errorf("%s is allowed, and the exercise doesn't list it", name)
		}
	}
	help := x.help()
	for _, word := range []string{"do start", "member replace", "hint", "back"} {
		if !strings.Contains(help, "\n  "+word+" ") {
			t.Errorf("the help lacks %s:\n%s", word, help)
		}
	}
	if strings.Contains(help, "do stop") || strings.Contains(help, "all actions") {
		t.Errorf("the help has what is not possible:\n%s", help)
	}
}

func TestEtcdctlRefused(t *testing.T) {
	x := newOpenExercise(t)
	for line, says := range map[string]string{
		"lock a id":                              "not possible in an exercise",
		"lock a -- id":                           "not possible in an exercise",
		"watch a -- id":                          "not possible in an exercise",
		"watch -i":                               "unknown shorthand flag",
		"wat a -- id":                            "not possible in an exercise",
		"elect a b":                              "not possible in an exercise",
		"make-mirror other:2379":                 "not possible in an exercise",
		"check perf":                             "not possible in an exercise",
		"txn":                                    "not possible in an exercise",
		"auth enable":                            "not possible in an exercise",
		"lease keep-alive 1":                     "not possible in an exercise",
		"get a --endpoints=10.0.0.1:2379":        `"10.0.0.1:2379" is not a member of your lab`,
		"--endpoints m1,https://other:1 get a":   `"https://other:1" is not a member of your lab`,
		"get a --cacert=/etc/passwd":             "unknown flag: --cacert",
		"get a --key /etc/passwd":                "unknown flag: --key",
		"get a --discovery-srv=example.org":      "unknown flag: --discovery-srv",
		"get a -d example.org":                   "unknown shorthand flag",
		"get a --user root:x":                    "unknown flag: --user",
		"member add m9 --peer-urls=http://other": `"http://other" is not a member of your lab`,
		"put a b --prefix":                       "--prefix is not possible here",
		"snapshot save /tmp/x":                   "without a directory",
		"snapshot save ../x":                     "without a directory",
		"snapshot save":                          "without a directory",
		"snapshot restore x":                     "not possible in an exercise",
		"put load/1 a":                           "belong to the clients",
		"del --prefix l":                         "belong to the clients",
		"del --from-key a":                       "belong to the clients",
		"del a z":                                "belong to the clients",
	} {
		if out, err := x.runEtcdctl(t.Context(), strings.Fields(line)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("etcdctl %s: %q, %v; want %s", line, out, err, says)
		}
	}
	if _, err := x.runEtcdctl(t.Context(), []string{"del", "--prefix", ""}); err == nil {
		t.Error("all keys can be deleted, also those of the clients")
	}
}

func TestEtcdctlEndpoints(t *testing.T) {
	x := newOpenExercise(t)
	for line, want := range map[string]map[string]string{
		"get a":                                  {"endpoints": "https://m1:2379,https://m2:2379"},
		"snapshot save a.db":                     {"endpoints": "https://m2:2379"}, // the one that answers
		"--endpoints=m1 endpoint status -w json": {"endpoints": "https://m1:2379", "write-out": "json"},
		"member add m2 --peer-urls m2":           {"endpoints": "https://m1:2379,https://m2:2379", "peer-urls": "https://m2:2380"},
		"del a --prefix":                         {"endpoints": "https://m1:2379,https://m2:2379", "prefix": "true"},
	} {
		call, err := parseEtcdctl(strings.Fields(line))
		if err := errors.Join(err, x.connect(t.Context(), call), x.checkKeys(call)); err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		for name, value := range want {
			if call.flags[name] != value {
				t.Errorf("%s: --%s=%s, want %s", line, name, call.flags[name], value)
			}
		}
		if len(call.flags) != len(want) {
			t.Errorf("%s: flags %v, want %v", line, call.flags, want)
		}
	}
}

func TestShortenOutput(t *testing.T) {
	long := "first\n" + strings.Repeat("ä line\n", typedBytes) + "last\n"
	short := shortenOutput(long)
	if len(short) > typedBytes+100 || !strings.HasPrefix(short, "first\n") || !strings.HasSuffix(short, "last\n") || !strings.Contains(short, "are left out") {
		t.Errorf("%d bytes: %.40q … %q", len(short), short, short[len(short)-20:])
	}
	if got := shortenOutput("a\n"); got != "a\n" {
		t.Errorf("got %q", got)
	}
	if one := shortenOutput(strings.Repeat("x", 3*typedBytes)); len(one) > typedBytes+100 {
		t.Errorf("%d bytes of one line", len(one))
	}
}

// People type, and the exercise ends with the goal.
func TestConsoleOnTerminal(t *testing.T) {
	in, types, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	x := newOpenExercise(t)
	x.Hints = []string{"Look at the log."}
	var out person
	out.t, out.types, out.lines = t, types, []string{"'open", "etcdctl lock a", "down", "help", "skip"}
	x.read(t.Context(), in, &out)
	for _, want := range []string{"Unclosed quote", "not possible in an exercise", "down is not possible in this exercise", "  solve ", "does the exercise"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &out)
		}
	}
	select {
	case <-x.skipped:
	default:
		t.Error("the exercise continues")
	}
}
