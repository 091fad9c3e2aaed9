package kubeapi

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/streaming/pkg/httpstream"
)

// Command is one in a container. At least one of its streams is needed.
type Command struct {
	Pod       string // its path in the API
	Container string
	Argv      []string

	Stdin          io.Reader
	Stdout, Stderr io.Writer
}

// Exec waits for a command. Kubernetes may cut its streams off and still report success, so callers must verify what they transfer.
func (c *Client) Exec(ctx context.Context, command Command) error {
	return c.repeatHandshake(ctx, func(config *rest.Config) error { return c.execOnce(ctx, config, command) })
}

func (c *Client) execOnce(ctx context.Context, config *rest.Config, command Command) error {
	query := url.Values{"container": {command.Container}, "command": command.Argv}
	query.Set("stdin", strconv.FormatBool(command.Stdin != nil))
	query.Set("stdout", strconv.FormatBool(command.Stdout != nil))
	query.Set("stderr", strconv.FormatBool(command.Stderr != nil))
	at := c.rest.Post().RequestURI(command.Pod + "/exec?" + query.Encode()).URL()

	webSocket, err := remotecommand.NewWebSocketExecutor(config, http.MethodGet, at.String())
	if err != nil {
		return err
	}
	spdy, err := remotecommand.NewSPDYExecutor(config, http.MethodPost, at)
	if err != nil {
		return err
	}
	either, err := remotecommand.NewFallbackExecutor(webSocket, spdy, needsSPDY)
	if err != nil {
		return err
	}
	return either.StreamWithContext(ctx, remotecommand.StreamOptions{Stdin: command.Stdin, Stdout: command.Stdout, Stderr: command.Stderr})
}

// needsSPDY is true for servers before Kubernetes 1.30, and for some proxies.
func needsSPDY(err error) bool {
	return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
}
