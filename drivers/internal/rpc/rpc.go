// Package rpc is how a driver talks to the process that keeps a lab going:
// the supervisor of a local lab, the agent of a host. It is asked by POST of a
// JSON object to /METHOD, and answers with the result or, with status 500, a
// failure. A request that is given up is given up by the other side too.
package rpc

import (
	"bytes"
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/calllog"
	"github.com/etcdrill/etcdrill/lab"
)

// What can be asked. Not every process knows every method.
const (
	MethodStart       = "/process/start"
	MethodStop        = "/process/stop"
	MethodSignal      = "/process/signal"
	MethodState       = "/process/state"
	MethodRunner      = "/process/runner" // see lab.Runner
	MethodLimitCPU    = "/cpu/limit"
	MethodPeriods     = "/cpu/periods"
	MethodLimitMemory = "/memory/limit"
	MethodMemory      = "/memory/usage"
	MethodSet         = "/links/set"
	MethodClear       = "/links/clear"
	MethodRules       = "/links/rules"
	MethodProbe       = "/links/probe"
	MethodInject      = "/trace/inject"
	MethodUninject    = "/trace/clear"
	MethodHits        = "/trace/hits"
	MethodDelays      = "/trace/delays"
	MethodZoneSet     = "/zone/set"
	MethodZoneClear   = "/zone/clear"
	MethodZone        = "/zone"
	MethodLookup      = "/zone/lookup"
	MethodKeep        = "/keep"
	MethodAlive       = "/alive" // the owner of the lab lives; whether the dead man's switch fell before
	MethodArm         = "/dead-man/arm"
	MethodDisarm      = "/dead-man/disarm"
	MethodTrace       = "/trace/probe" // why processes cannot be traced
	MethodPowerCut    = "/power/probe" // why power cuts cannot be simulated
)

// Params is what a request may carry; each method uses some of it.
type Params struct {
	Host   string         `json:"host,omitempty"`
	Signal string         `json:"signal,omitempty"`
	Owner  string         `json:"owner,omitempty"`
	From   string         `json:"from,omitempty"`
	To     string         `json:"to,omitempty"`
	Rule   lab.Rule       `json:"rule,omitzero"`
	Inject lab.Injection  `json:"inject,omitzero"`
	Undo   [][]string     `json:"undo,omitempty"`
	Cores  float64        `json:"cores,omitempty"`
	Bytes  int64          `json:"bytes,omitempty"`
	Kind   string         `json:"kind,omitempty"`
	Name   string         `json:"name,omitempty"`
	Zone   lab.ZoneChange `json:"zone,omitzero"`
}

// failure is an error on its way through the socket.
type failure struct {
	Text       string `json:"error"`
	NotRunning bool   `json:"notRunning,omitempty"` // it is lab.ErrNotRunning
}

// Methods is the table of what can be asked.
type Methods map[string]func(context.Context, Params) (any, error)

// ServeHTTP answers one request.
func (ws Methods) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var a Params
	var result any
	do, ok := ws[r.URL.Path]
	err := fmt.Errorf("unknown method %s: called by another version of etcdrill", r.URL.Path)
	if ok {
		if err = json.NewDecoder(r.Body).Decode(&a); err == nil {
			result, err = do(r.Context(), a)
		}
	}
	if err != nil {
		w.WriteHeader(http.StatusInternalServerError)
		result = failure{Text: err.Error(), NotRunning: errors.Is(err, lab.ErrNotRunning)}
	}
	json.NewEncoder(w).Encode(result)
}

// Client asks.
type Client struct {
	Gone  error // what Do returns if the other side is gone; it matches ErrGone
	name  string
	token string
	http  *http.Client
}

// NewClient makes a client that connects by dial. name is that of the other side in
// errors; token, where it is not empty, goes along with each request. With
// keep, connections are used again.
func NewClient(name, token string, keep bool, dial func(context.Context) (net.Conn, error)) *Client {
	return &Client{Gone: fmt.Errorf("%s: %w", name, ErrGone), name: name, token: token, http: &http.Client{Transport: &http.Transport{
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		DisableKeepAlives: !keep,
		IdleConnTimeout:   time.Minute,
	}}}
}

// ErrGone says that the process that keeps the lab going is gone.
var ErrGone = errors.New("it does not answer: wait if its host is starting, or else take the lab down (etcdrill down)")

// Do sends a request and reads the result into out (may be nil).
func (c *Client) Do(ctx context.Context, method string, a Params, out any) error {
	defer calllog.Begin(c.name, "agent", method)()
	body, err := json.Marshal(a)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://lab"+method, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if method != MethodSignal && method != MethodInject {
		// May be sent again when a kept connection turns out to be dead.
		req.Header["Idempotency-Key"] = nil
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := c.http.Do(req)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return c.Gone
	case err != nil:
		return fmt.Errorf("%s: %w", c.name, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		if out == nil {
			_, err := io.Copy(io.Discard, resp.Body)
			return err
		}
		return json.NewDecoder(resp.Body).Decode(out)
	}
	var f failure
	if err := json.NewDecoder(resp.Body).Decode(&f); err != nil {
		return fmt.Errorf("%s: answer %s: %w", c.name, resp.Status, err)
	}
	if f.NotRunning {
		return fmt.Errorf("%s: %w", a.Host, lab.ErrNotRunning)
	}
	return errors.New(f.Text)
}

// Guard serves only requests that carry the token.
func Guard(token string, h http.Handler) http.Handler {
	want := []byte("Bearer " + token)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), want) != 1 {
			http.Error(w, `{"error":"wrong token"}`, http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}
