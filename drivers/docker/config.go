package docker

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

func findConfigDir() string {
	home, _ := os.UserHomeDir()
	return cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join(home, ".docker"))
}

// readProxyArgs returns the build arguments that `docker build` takes from config.json. The engine keeps them out of the image.
func readProxyArgs(engine string) map[string]*string {
	var config struct {
		Proxies map[string]struct{ HTTPProxy, HTTPSProxy, NoProxy, AllProxy string }
	}
	_ = lab.ReadJSON(filepath.Join(findConfigDir(), "config.json"), &config) // Most machines have none.
	proxy, hasOwn := config.Proxies[engine]
	if !hasOwn {
		proxy = config.Proxies["default"]
	}

	args := map[string]*string{}
	for name, value := range map[string]string{
		"http_proxy": proxy.HTTPProxy, "https_proxy": proxy.HTTPSProxy, "no_proxy": proxy.NoProxy, "all_proxy": proxy.AllProxy,
	} {
		if value != "" {
			args[name] = &value
			args[strings.ToUpper(name)] = &value
		}
	}
	return args
}
