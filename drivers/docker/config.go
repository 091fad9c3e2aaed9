package docker

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	"github.com/cpuguy83/dockercfg"
	"github.com/moby/moby/api/types/registry"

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

// readHubLogin returns what `docker login` has stored for Docker Hub, as the engine takes it. Without that, a pull is anonymous.
func readHubLogin() string {
	const hub = "https://index.docker.io/v1/"
	user, secret, err := dockercfg.GetRegistryCredentials(hub)
	if err != nil || secret == "" {
		return ""
	}
	login := registry.AuthConfig{ServerAddress: hub, Username: user, Password: secret}
	if user == "" {
		login = registry.AuthConfig{ServerAddress: hub, IdentityToken: secret}
	}
	encoded, _ := json.Marshal(login) // It has only strings.
	return base64.URLEncoding.EncodeToString(encoded)
}
