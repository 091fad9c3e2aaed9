package secrets

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func TestSecretsAreFoundWhereTheyEnter(t *testing.T) {
	const secret = "hunter2x"
	for name, add := range map[string]func(*Set){
		"a flag":          func(s *Set) { s.AddArguments([]string{"app", "--api-key", secret}) },
		"a joined flag":   func(s *Set) { s.AddArguments([]string{"app", "-db.password=" + secret}) },
		"etcdctl's login": func(s *Set) { s.AddArguments([]string{"etcdctl", "--user=root:" + secret}) },
		"a shell command": func(s *Set) { s.AddArguments([]string{"sh", "-c", "app --token '" + secret + "' serve"}) },
		"a variable":      func(s *Set) { s.AddVariable("PGPASSWORD", secret) },
		"a URL":           func(s *Set) { s.AddVariable("DATABASE", "postgres://me:"+secret+"@localhost/shop") },
		"any --env":       func(s *Set) { s.AddEnvFlag("LICENCE", secret) },
		"YAML":            func(s *Set) { s.AddText("db:\n  password: " + secret + "\n") },
		"JSON":            func(s *Set) { s.AddText(`{"clientSecret":"` + secret + `"}`) },
		"a list":          func(s *Set) { s.AddText(`command: ["app", "--password", "` + secret + `"]`) },
	} {
		var s Set
		add(&s)
		if got := s.Hide("login with " + secret + " failed"); got != "login with [redacted] failed" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestOrdinaryTextStays(t *testing.T) {
	var s Set
	s.AddArguments([]string{"etcd", "--password", "pass", "--token", "leader", "--initial-cluster-token", "cluster-7f3a",
		"--password-file", "secret.txt", "--secret", "/run/secrets/db", "--token", "--verbose"})
	s.AddVariable("PWD", "home-of-user1")
	s.AddEnvFlag("PREFIX", "/services/web1/")
	s.AddEnvFlag("ETCD", "${etcd.endpoints}")
	const text = "pass: the leader of cluster-7f3a in home-of-user1 --verbose secret.txt /run/secrets/db /services/web1/ ${etcd.endpoints}"
	if got := s.Hide(text); got != text {
		t.Errorf("it became: %s", got)
	}
}

func TestShortSecretsAreHiddenWhereTheyAreNamed(t *testing.T) {
	got, err := new(Set).HideJSON([]byte(`{"verdict":"pass","argv":["app","--password","pass","--env","PIN=1","pass"],"n":1e3}`))
	const want = `{"verdict":"pass","argv":["app","--password","[redacted]","--env","PIN=[redacted]","pass"],"n":1e3}`
	if err != nil || string(got) != want {
		t.Errorf("%s, %v", got, err)
	}
	settings := HideSettings("user: me\npassword: 'a b'\n\"PIN\": \"1\"\ntoken: ${var:TOKEN}\n", "PIN")
	if settings != "user: me\npassword: '[redacted]'\n\"PIN\": \"[redacted]\"\ntoken: ${var:TOKEN}\n" {
		t.Errorf("%s", settings)
	}
}

func TestNoEscapeInJSONGetsASecretThrough(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(), 121))
	pieces := []string{"a", "7", `"`, `\`, "<", "&", "é", "\n", "\u2028", " ", ",", "]"}
	for range 300 {
		secret := "x9"
		for range 4 + random.IntN(6) {
			secret += pieces[random.IntN(len(pieces))]
		}
		var s Set
		s.Add(secret)
		line, err := json.Marshal(map[string][]string{"output": {"before " + secret + " after", secret}})
		testenv.Must(t, err)
		line, err = s.HideJSON(line)
		var back map[string][]string
		testenv.Must(t, err, json.Unmarshal(line, &back))
		if !slices.Equal(back["output"], []string{"before " + Mask + " after", Mask}) || strings.Contains(string(line), "\n") {
			t.Fatalf("%q: %s", secret, line)
		}
	}
}
