package kubeapi

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"

	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"
)

// serveEcho is a kubelet without WebSockets, whose Pod echoes at port 7.
func serveEcho(w http.ResponseWriter, r *http.Request) {
	if _, err := httpstream.Handshake(r, w, []string{"portforward.k8s.io"}); err != nil {
		return
	}
	streams := make(chan httpstream.Stream, 2)
	conn := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(s httpstream.Stream, _ <-chan struct{}) error {
		streams <- s
		return nil
	})
	problems := <-streams
	data := <-streams
	if data.Headers().Get("port") == "7" {
		_, _ = io.Copy(data, data)
	} else {
		_, _ = io.WriteString(problems, "error forwarding port: connect: connection refused")
	}
	_ = data.Close()
	_ = problems.Close()
	<-conn.CloseChan()
}

func TestForwardCarriesDataAndTellsOfAClosedPort(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(serveEcho))
	defer s.Close()
	c, err := Open(newContexts(t, s, map[string]string{"mine": "{token: hush}"}), "")
	if err != nil {
		t.Fatal(err)
	}
	sent := bytes.Repeat([]byte("etcdrill!"), 100_000)
	for port, want := range map[string]error{"7": nil, "8": syscall.ECONNREFUSED} {
		conn, err := c.Forward(t.Context(), "/pod", port)
		if err != nil {
			t.Fatal(err)
		}
		if want == nil {
			go func() { _, _ = conn.Write(sent) }()
		}
		got := make([]byte, len(sent))
		if _, err := io.ReadFull(conn, got); !errors.Is(err, want) || want == nil && !bytes.Equal(got, sent) {
			t.Errorf("port %s: got %v, want %v and the same data", port, err, want)
		}
		_ = conn.Close()
	}
}
