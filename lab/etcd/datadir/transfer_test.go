package datadir

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func transferTLS(t *testing.T, secret string) *tls.Config {
	t.Helper()
	c, err := newTransferTLS(strings.NewReader(secret))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestTransferNeedsItsKeyOnBothSides(t *testing.T) {
	sender := httptest.NewUnstartedServer(http.NotFoundHandler())
	sender.TLS = transferTLS(t, "right")
	sender.StartTLS()
	defer sender.Close()

	stranger := transferTLS(t, "wrong")
	stranger.VerifyConnection = nil
	expectsAnother := transferTLS(t, "right")
	expectsAnother.VerifyConnection = transferTLS(t, "wrong").VerifyConnection

	for name, c := range map[string]*tls.Config{"receiver": transferTLS(t, "right"), "stranger": stranger, "expects another": expectsAnother} {
		got, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: c}}).Get(sender.URL)
		if err == nil {
			_ = got.Body.Close()
		}
		if (err == nil) != (name == "receiver") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSenderThatNobodyKillsEnds(t *testing.T) {
	t.Parallel()
	free := testenv.FreeAddresses(t, 1)[0]
	content := strings.Repeat("page", 1<<18)
	send := sendJob{transfer{File: testenv.TempFile(t, "db", content), Address: free, MaxIdle: 3 * time.Second}}
	config := transferTLS(t, "key")
	ended := make(chan error, 1)
	go func() { ended <- send.serve(config) }()

	receive := receiveJob(send)
	receive.File += ".copy"
	if err := receive.fetch(t.Context(), transferTLS(t, "key")); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(receive.File); string(got) != content {
		t.Errorf("received %d bytes of %d: %v", len(got), len(content), err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestStalledTransferLeavesNoFile(t *testing.T) {
	t.Parallel()
	sender := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "1000000")
		_, _ = w.Write(make([]byte, 1<<16))
		<-r.Context().Done()
	}))
	sender.TLS = transferTLS(t, "key")
	sender.StartTLS()
	defer sender.Close()

	dir := t.TempDir()
	receive := receiveJob{transfer{File: filepath.Join(dir, "db"), Address: sender.Listener.Addr().String(), MaxIdle: time.Second}}
	if err := receive.fetch(t.Context(), transferTLS(t, "key")); !errors.Is(err, errStalled) {
		t.Errorf("got %v, want %v", err, errStalled)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}
