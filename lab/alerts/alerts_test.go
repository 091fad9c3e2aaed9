package alerts

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func TestBothServersAreReadWithALogin(t *testing.T) {
	secret := testenv.TempFile(t, "secret", "\ufeffopen\r\n")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "open" && r.Header.Get("Authorization") != "Bearer open" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, cmp.Or(map[string]string{
			"/prom/api/v1/alerts":   `{"data": {"alerts": [{"state": "firing"}, {"state": "pending"}]}}`,
			"/thanos/api/v1/alerts": `{"data": {"alerts": null}}`,
			"/am/api/v1/alerts":     `{"data": []}`,
			"/am/api/v2/alerts":     `[{"status": {"state": "active"}}, {"status": {"state": "suppressed"}}]`,
		}[r.URL.Path], "<html>"))
	}))
	defer server.Close()

	host := server.Listener.Addr().String()
	for _, url := range []string{server.URL + "/prom/alerts?search=", "me@" + host + "/am/#/alerts"} {
		got, err := Source{URL: url, SecretFile: secret}.Read(t.Context())
		if err != nil || len(got) != 2 || !got[0].isFiring() || got[1].isFiring() {
			t.Errorf("%s: %+v, %v", url, got, err)
		}
	}
	if got, err := (Source{URL: host + "/thanos", SecretFile: secret}).Read(t.Context()); err != nil || len(got) > 0 {
		t.Errorf("null is not an empty list: %+v, %v", got, err)
	}
	for _, wrong := range []Source{{URL: host + "/prom"}, {URL: host + "/grafana", SecretFile: secret}} {
		if _, err := wrong.Read(t.Context()); err == nil {
			t.Errorf("%s was read", wrong.URL)
		}
	}
}

func TestOnlyAlertsOfTheFaultCount(t *testing.T) {
	alert := func(name, state string) Active {
		return Active{Labels: map[string]string{"alertname": name}, State: state}
	}
	e := &lab.Env{Held: &lab.Held{}, LastFault: time.Now()}
	m := &Monitor{}
	e.Held.Put(Source{}.monitorName(), m)
	want := func(c Alert, verdict lab.Verdict) {
		t.Helper()
		if err := c.Holds(t.Context(), e); lab.VerdictOf(err) != verdict {
			t.Errorf("%+v: %v, want %s", c, err, verdict)
		}
	}
	later := e.LastFault.Add(time.Second)

	m.update([]Active{alert("Watchdog", "firing"), alert("Disk", "pending")}, nil, time.Time{})
	m.update([]Active{alert("Watchdog", "firing"), alert("Disk", "firing"), alert("Down", "pending")}, nil, later)
	want(Alert{}, lab.Fail)

	m.update([]Active{alert("Down", "firing")}, nil, later)
	want(Alert{}, lab.Pass)
	want(Alert{Name: "Other"}, lab.Fail)
	want(Alert{Resolved: true}, lab.Fail)

	m.update(nil, errors.New("no answer"), later)
	want(Alert{Resolved: true}, lab.Error)

	m.update(nil, nil, later)
	want(Alert{Resolved: true}, lab.Pass)
}
