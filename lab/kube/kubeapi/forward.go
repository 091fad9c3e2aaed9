package kubeapi

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"
)

// Forward connects to a port on the loopback interface of a Pod, which is named by its path in the API. Nothing listens on this
// machine. A closed port shows only when the connection is used. Each has its own tunnel, so that a slow one blocks no other.
func (c *Client) Forward(ctx context.Context, pod, port string) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	done := make(chan result)
	go func() { // The dialers of client-go take no context.
		conn, err := c.forward(ctx, pod, port)
		select {
		case done <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close()
			}
		}
	}()
	select {
	case r := <-done:
		return r.conn, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *Client) openTunnel(config *rest.Config, pod string) (httpstream.Connection, error) {
	at := c.rest.Post().RequestURI(pod + "/portforward").URL()
	webSocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(at, config)
	if err != nil {
		return nil, err
	}
	transport, upgrader, err := spdy.RoundTripperFor(config)
	if err != nil {
		return nil, err
	}
	older := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: transport}, http.MethodPost, at)
	tunnel, _, err := portforward.NewFallbackDialerForStreaming(webSocket, older, needsSPDY).Dial(portforward.PortForwardProtocolV1Name)
	return tunnel, err
}

func (c *Client) forward(ctx context.Context, pod, port string) (net.Conn, error) {
	var tunnel httpstream.Connection
	err := c.repeatHandshake(ctx, func(config *rest.Config) (err error) {
		tunnel, err = c.openTunnel(config, pod)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("port-forward: %w", err)
	}
	open := func(kind string) (httpstream.Stream, error) {
		headers := http.Header{}
		headers.Set(core.StreamType, kind)
		headers.Set(core.PortHeader, port)
		headers.Set(core.PortForwardRequestIDHeader, "0")
		return tunnel.CreateStream(headers)
	}
	var data httpstream.Stream
	problems, err := open(core.StreamTypeError)
	if err == nil {
		data, err = open(core.StreamTypeData)
	}
	if err != nil {
		_ = tunnel.Close()
		return nil, fmt.Errorf("port-forward: %w", err)
	}

	near, far := net.Pipe() // Streams have no deadlines.
	conn := &forwarded{Conn: near}
	go func() {
		_, _ = io.Copy(data, far)
		_ = data.Close()
		_, _ = io.Copy(io.Discard, far) // After a failed write, the reason is still to come.
		_ = tunnel.Close()
	}()
	go conn.receive(far, data, problems)
	return conn, nil
}

// forwarded is a connection that tells why the kubelet has ended it.
type forwarded struct {
	net.Conn
	problem atomic.Pointer[string]
}

func (f *forwarded) receive(to io.WriteCloser, data, problems io.Reader) {
	said := make(chan string, 1)
	go func() {
		text, _ := io.ReadAll(problems)
		said <- string(text)
	}()
	_, _ = io.Copy(to, data)
	select {
	case text := <-said:
		f.problem.Store(&text)
	case <-time.After(2 * time.Second):
	}
	_ = to.Close()
}

func (f *forwarded) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	return n, f.explain(err)
}

func (f *forwarded) Write(p []byte) (int, error) {
	n, err := f.Conn.Write(p)
	return n, f.explain(err)
}

func (f *forwarded) explain(err error) error {
	problem := f.problem.Load()
	switch {
	case err == nil || problem == nil || *problem == "":
		return err
	case strings.Contains(strings.ToLower(*problem), "connection refused"):
		return syscall.ECONNREFUSED
	}
	return fmt.Errorf("port-forward: %s", *problem)
}
