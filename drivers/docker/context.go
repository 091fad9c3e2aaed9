package docker

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/drivers/internal/host"

	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/lab"
)

// NewClient is for the engine that the command docker would use. It connects to nothing.
func NewClient() (*client.Client, error) {
	options, err := chooseEngine()
	if err != nil {
		return nil, err
	}
	return client.New(options...)
}

// chooseEngine finds the engine as the command docker does: DOCKER_HOST, else the context that DOCKER_CONTEXT or
// `docker context use` names, else the one of this machine. colima and Docker Desktop have only a context.
func chooseEngine() ([]client.Opt, error) {
	options := []client.Opt{client.FromEnv}
	dir := findConfigDir()
	var config struct{ CurrentContext string }
	_ = lab.ReadJSON(filepath.Join(dir, "config.json"), &config) // most machines have none
	name := cmp.Or(os.Getenv("DOCKER_CONTEXT"), config.CurrentContext, "default")
	if engine := os.Getenv(client.EnvOverrideHost); strings.HasPrefix(engine, "ssh://") {
		return reachOverSSH(engine)
	}
	if os.Getenv(client.EnvOverrideHost) != "" || name == "default" {
		return options, nil
	}
	sum := sha256.Sum256([]byte(name))
	id := hex.EncodeToString(sum[:])
	var meta struct {
		Endpoints struct{ Docker struct{ Host string } }
	}
	if err := lab.ReadJSON(filepath.Join(dir, "contexts", "meta", id, "meta.json"), &meta); err != nil {
		return nil, fmt.Errorf("can't read the Docker context %q. Choose another one with `docker context use`, or set DOCKER_HOST: %w", name, err)
	}
	if engine := meta.Endpoints.Docker.Host; strings.HasPrefix(engine, "ssh://") {
		return reachOverSSH(engine)
	}
	options = append(options, client.WithHost(meta.Endpoints.Docker.Host))
	tls := filepath.Join(dir, "contexts", "tls", id, "docker")
	if _, err := os.Stat(tls); err == nil {
		options = append(options, client.WithTLSClientConfig(filepath.Join(tls, "ca.pem"), filepath.Join(tls, "cert.pem"), filepath.Join(tls, "key.pem")))
	}
	return options, nil
}

// reachOverSSH lets the command docker on the engine's machine carry each connection.
func reachOverSSH(engine string) ([]client.Opt, error) {
	at, err := url.Parse(engine)
	if err != nil || at.Hostname() == "" {
		return nil, errors.New("the Docker engine's address: expected ssh://[USER@]HOST[:PORT]")
	}

	remote := []string{"docker", "system", "dial-stdio"}
	if strings.Trim(at.Path, "/") != "" {
		remote = slices.Insert(remote, 1, "--host", "unix://"+at.Path)
	}
	at.Path = ""

	dial := func(context.Context, string, string) (net.Conn, error) {
		return host.StartProxy("ssh", "-T", "--", at.String(), lab.Quote(remote))
	}
	direct := &http.Client{Transport: &http.Transport{DialContext: dial}} // no HTTP proxy applies
	return []client.Opt{client.WithHost("http://" + at.Host), client.WithHTTPClient(direct)}, nil
}

// isOverSSH goes by the scheme that reachOverSSH gives the client. Docker's own addresses have tcp or unix.
func isOverSSH(engine *client.Client) bool { return strings.HasPrefix(engine.DaemonHost(), "http://") }
