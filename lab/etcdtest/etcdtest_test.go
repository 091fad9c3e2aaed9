package etcdtest_test

import (
	"errors"
	"log"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab/etcdtest"
)

// answers tells whether etcd answers at an endpoint. It does so without a leader too.
func answers(endpoint string, limit time.Duration) bool {
	resp, err := (&http.Client{Timeout: limit, Transport: &http.Transport{DisableKeepAlives: true}}).Get(endpoint + "/version")
	return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
}

func TestMain(m *testing.M) {
	home, err := os.MkdirTemp("", "etcdrill-home-")
	if err := errors.Join(err, os.Setenv("ETCDRILL_HOME", home)); err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(home) }()
	m.Run()
}

func TestLabsInParallel(t *testing.T) {
	if os.Getenv("ETCDRILL_BINARY") == "" {
		t.Skip("make test runs it")
	}
	for _, mode := range []string{"drop", "reject"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			var web string
			t.Cleanup(func() {
				if answers(web, time.Second) {
					t.Error("the lab has outlived its test")
				}
			})
			lab := etcdtest.Start(t, "--members=1")
			web = lab.Endpoints("web")[0]
			other := lab.Endpoints("other")[0]
			heal := lab.Break("cut", "web", "--mode", mode)
			if answers(web, 200*time.Millisecond) || !answers(other, time.Minute) {
				t.Error("the cut did not hit web alone")
			}
			if heal(); !answers(web, time.Minute) {
				t.Error("web got no answer after the cut")
			}
			if env := strings.Join(lab.Env("web"), " "); !strings.Contains(env, "ETCDCTL_ENDPOINTS="+web) {
				t.Errorf("its environment: %s", env)
			}
			t.Run("login", func(t *testing.T) {
				user, password := lab.For(t).Login("web")
				if env := strings.Join(lab.Env("web"), " "); user != "web" || password == "" || !strings.Contains(env, "PASSWORD="+password) {
					t.Errorf("user %q has no password in its environment", user)
				}
				lab.For(t).Break("expire-tokens", "web")
			})
		})
	}
}

func TestNoDependencies(t *testing.T) {
	if text, err := os.ReadFile("go.mod"); err != nil || strings.Contains(string(text), "require") {
		t.Errorf("%v:\n%s", err, text)
	}
}
