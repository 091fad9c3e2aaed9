package kubeapi

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
)

func (c *Client) repeat(ctx context.Context, try func() error) error {
	err := c.Retry.Do(ctx, c.isTransient, try)
	if err == nil {
		c.wasReached.Store(true)
	}
	return err
}

// isTransient doesn't wait for a server that has never answered, because its address is probably wrong.
func (c *Client) isTransient(err error) bool {
	if refusal, is := errors.AsType[*apierrors.StatusError](err); is {
		return isTransientStatus(int(refusal.Status().Code), err)
	}
	isBroken := errors.As(err, new(net.Error)) || errors.Is(err, io.ErrUnexpectedEOF) || utilnet.IsProbableEOF(err)
	return isBroken && c.wasReached.Load()
}

func isTransientStatus(code int, err error) bool {
	if code == http.StatusInternalServerError { // That is also the kubelet's answer about a container that has ended.
		return !strings.Contains(err.Error(), "container ")
	}
	return code == http.StatusTooManyRequests || code >= http.StatusBadGateway
}

// repeatHandshake repeats a stream that could not be opened. client-go's errors don't tell that, so it watches the transport.
func (c *Client) repeatHandshake(ctx context.Context, stream func(*rest.Config) error) error {
	var last handshake
	config := rest.CopyConfig(c.config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return watchedTransport{next, &last} })
	isTransient := func(err error) bool { return isTransientStatus(last.code, err) || c.isTransient(last.err) }
	return c.Retry.Do(ctx, isTransient, func() error {
		last = handshake{}
		return stream(config)
	})
}

type handshake struct {
	code int
	err  error
}

type watchedTransport struct {
	next http.RoundTripper
	last *handshake
}

func (t watchedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	*t.last = handshake{err: err}
	if err == nil {
		t.last.code = response.StatusCode
	}
	return response, err
}
