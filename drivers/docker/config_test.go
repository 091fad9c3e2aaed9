package docker

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProxiesAndLoginComeFromDockersConfig(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	const config = `{"proxies": {"default": {"httpProxy": "usual"}, "tcp://far": {"httpProxy": "own"}},
		"auths": {"https://index.docker.io/v1/": {"auth": "bWU6aG9yc2U="}}}`
	must(t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(config), 0o600))
	for engine, want := range map[string]string{"tcp://near": "usual", "tcp://far": "own"} {
		if args := readProxyArgs(engine); len(args) != 2 || *args["http_proxy"] != want {
			t.Errorf("%s: got %v, want the proxy %q", engine, args, want)
		}
	}
	login, err := base64.URLEncoding.DecodeString(readHubLogin())
	if err != nil || !strings.Contains(string(login), `"username":"me","password":"horse"`) {
		t.Errorf("got %s, %v", login, err)
	}
}
