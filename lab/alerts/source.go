// Package alerts follows the alerts of a Prometheus or an Alertmanager during a drill.
package alerts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Source says where alerts are read.
type Source struct {
	URL        string `need:"yes" doc:"base URL of Prometheus or Alertmanager, such as http://prometheus:9090 or https://USER@host"`
	SecretFile string `yaml:"secret-file" doc:"file with a bearer token, or with the password of the user in the URL"`
}

// Valid refuses a password in the URL, which would be in every report.
func (s Source) Valid() error {
	u, err := s.parse()
	if err != nil {
		return err
	}
	if _, given := u.User.Password(); given {
		return errors.New("the URL has a password, which would end up in reports. Put it into a file")
	}
	return nil
}

// parse also takes what people copy from their browser.
func (s Source) parse() (*url.URL, error) {
	text := strings.TrimSpace(s.URL)
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || !slices.Contains([]string{"http", "https"}, u.Scheme) {
		return nil, errors.New("expected the URL of Prometheus or Alertmanager, such as http://prometheus:9090")
	}
	for _, page := range []string{"/", "/alerts", "/graph", "/query", "/api/v1", "/api/v2"} {
		u.Path = strings.TrimSuffix(u.Path, page)
	}
	return &url.URL{Scheme: u.Scheme, User: u.User, Host: u.Host, Path: u.Path}, nil
}

// DescribeLocal is that of lab.LocalStep.
func (s Source) DescribeLocal() string {
	if s.SecretFile == "" {
		return "GET " + s.URL
	}
	return "GET " + s.URL + ", with the content of " + s.SecretFile
}

// Active is one set of labels for which a rule holds, as either server lists it.
type Active struct {
	Labels map[string]string
	State  string                 // of Prometheus
	Status struct{ State string } // of Alertmanager
}

// isFiring is false for an alert that is pending, silenced or inhibited: it pages nobody.
func (a Active) isFiring() bool { return a.State == "firing" || a.Status.State == "active" }

var errOtherServer = errors.New("it is neither Prometheus nor Alertmanager")

// Read lists the alerts.
func (s Source) Read(ctx context.Context) ([]Active, error) {
	var ofPrometheus struct {
		Data struct{ Alerts json.RawMessage }
	} // Thanos and vmalert send null for an empty list
	var active []Active
	err := s.get(ctx, "api/v1/alerts", &ofPrometheus)
	if err == nil && json.Unmarshal(ofPrometheus.Data.Alerts, &active) == nil {
		return active, nil
	}

	var ofAlertmanager []Active
	if err == nil || errors.Is(err, errOtherServer) {
		err = s.get(ctx, "api/v2/alerts", &ofAlertmanager)
	}
	if err != nil {
		return nil, fmt.Errorf("can't read the alerts of %s: %w", s.URL, err)
	}
	return ofAlertmanager, nil
}

func (s Source) get(ctx context.Context, path string, into any) error {
	const mostBytes = 64 << 20
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	request, err := s.newRequest(ctx, path)
	if err != nil {
		return err
	}
	// A redirect leads to a login page, or takes the secret elsewhere.
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := client.Do(request)
	if err != nil {
		return errors.Unwrap(err)
	}
	defer func() { _ = answer.Body.Close() }()

	switch answer.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound, http.StatusGone:
		return errOtherServer
	case http.StatusUnauthorized, http.StatusForbidden:
		return fmt.Errorf("status %d: it needs a valid token, or a user in the URL and a password", answer.StatusCode)
	default:
		return fmt.Errorf("status %d", answer.StatusCode)
	}
	body, err := lab.ReadAtMost(answer.Body, mostBytes)
	if err == nil && json.Unmarshal(body, into) != nil {
		return errOtherServer
	}
	return err
}

func (s Source) newRequest(ctx context.Context, path string) (*http.Request, error) {
	u, err := s.parse()
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.JoinPath(path).String(), nil)
	if err != nil || s.SecretFile == "" {
		return request, err
	}

	secret, err := lab.ReadPassword(s.SecretFile) // each time, because tokens are rotated
	if u.User != nil {
		request.SetBasicAuth(u.User.Username(), secret)
	} else {
		request.Header.Set("Authorization", "Bearer "+strings.TrimPrefix(strings.TrimSpace(secret), "Bearer "))
	}
	return request, err
}
