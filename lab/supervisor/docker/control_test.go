package docker

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/supervisor"
)

// controlledEngine is the API of an engine with one container.
type controlledEngine struct {
	calls             *ruletest.Calls
	name, state, args string
	tagged            string // the image that the container's tag stands for now
}

func (e controlledEngine) describe(args string) string {
	return fmt.Sprintf(`{"Id": "old", "Name": "/%s", "Image": "ours", "State": {%s}, "Config": {"Image": "tag", "Cmd": [%q]},
		"HostConfig": {}, "NetworkSettings": {}}`, e.name, e.state, args)
}

func (e controlledEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, resource, isVersioned := strings.Cut(r.URL.Path[1:], "/")
	if !isVersioned {
		return
	}
	var asked struct{ Image string }
	_ = json.NewDecoder(r.Body).Decode(&asked)
	call := strings.TrimSpace(r.Method + " " + strings.TrimPrefix(resource, "containers/") + " " + asked.Image)
	switch err := e.calls.Add("%s", call); {
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	case call == "GET "+e.name+"/json":
		fmt.Fprint(w, e.describe(e.args))
	case call == "GET images/tag/json":
		fmt.Fprintf(w, `{"Id": %q}`, e.tagged)
	case strings.Contains(call, " kv"):
		http.NotFound(w, r)
	default:
		fmt.Fprint(w, `{"Id": "new"}`)
	}
}

func TestAContainerIsRecreatedOnlyForOtherSettings(t *testing.T) {
	rules := ruletest.Open(t)
	var current atomic.Pointer[controlledEngine]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { current.Load().ServeHTTP(w, r) }))
	defer server.Close()
	t.Setenv("DOCKER_HOST", "tcp://"+server.Listener.Addr().String())
	t.Setenv("DOCKER_CERT_PATH", "")
	dir := t.TempDir()
	rules.Mask(regexp.QuoteMeta(dir), "")
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := Supervisor{}.Control(supervisor.Program{Dir: dir, Member: &supervisor.Member{Container: "kv", Start: settings.Start{DataDir: dir}}})
	revive := func(e controlledEngine) func(*ruletest.Calls) any {
		return func(calls *ruletest.Calls) any {
			e.calls = calls
			current.Store(new(e))
			return p.Revive(t.Context())
		}
	}

	rules.Sweep("without its saved settings", revive(controlledEngine{name: "kv"}), "error:", "calls: .")
	write(ContainerFile, controlledEngine{}.describe("same"))
	rules.Sweep("with the same settings", revive(controlledEngine{name: "kv", args: "same"}), "GET kv/json; POST old/start.")
	rules.Sweep("with others", revive(controlledEngine{name: "kv", tagged: "ours"}), "create tag; DELETE old; POST new/rename", "?images")
	rules.Sweep("its tag has moved", revive(controlledEngine{name: "kv", tagged: "newer"}), "create ours", "?images")
	rules.Sweep("after a kill", revive(controlledEngine{name: "kv" + nextSuffix, state: `"Restarting": true`}), "old/rename", "!DELETE")
	rules.Check("a restart loop", ruletest.Show(p.State(t.Context())), "{Exit:exit 0 Restarts:Docker}")
	rules.Sweep("while it runs", revive(controlledEngine{name: "kv", state: `"Running": true, "Pid": 7`}), "!DELETE")
	rules.Check("its process", ruletest.Show(p.State(t.Context())), "{Running:true PID:7}")
	write(supervisor.StoppedFile, "")
	rules.Sweep("one that was found stopped stays so", revive(controlledEngine{name: "kv"}), "ok\ncalls: .")
}
