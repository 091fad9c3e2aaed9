package docker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func TestProxiesComeFromDockersConfig(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	const config = `{"proxies": {"default": {"httpProxy": "usual"}, "tcp://far": {"httpProxy": "own"}}}`
	testenv.Must(t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(config), 0o600))
	for engine, want := range map[string]string{"tcp://near": "usual", "tcp://far": "own"} {
		if args := readProxyArgs(engine); len(args) != 2 || *args["http_proxy"] != want {
			t.Errorf("%s: got %v, want the proxy %q", engine, args, want)
		}
	}
}
