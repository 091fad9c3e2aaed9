package datadir

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestTransferNeedsItsKeyOnBothSides(t *testing.T) {
	config := func(secret string) *tls.Config {
		c, err := newTransferTLS(strings.NewReader(secret))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	sender := httptest.NewUnstartedServer(http.NotFoundHandler())
	sender.TLS = config("right")
	sender.StartTLS()
	defer sender.Close()

	stranger := config("wrong")
	stranger.VerifyConnection = nil
	expectsAnother := config("right")
	expectsAnother.VerifyConnection = config("wrong").VerifyConnection

	for name, c := range map[string]*tls.Config{"receiver": config("right"), "stranger": stranger, "expects another": expectsAnother} {
		got, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: c}}).Get(sender.URL)
		if err == nil {
			_ = got.Body.Close()
		}
		if (err == nil) != (name == "receiver") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
