package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Status is what one look at an API server, or another process, found.
type Status struct {
	Node    string   `json:"node"`
	Ready   bool     `json:"ready"`
	Failing []string `json:"failing,omitempty"` // checks of /readyz, such as "etcd"
	Error   string   `json:"error,omitempty"`   // why it did not answer
	URL     string   `json:"url"`
	// VirtualIP is the address that two balancers share, if this is the one that has it.
	VirtualIP string `json:"virtual_ip,omitempty"`
}

// State is one of lab.StateReady and the others.
func (s Status) State() string {
	switch {
	case s.Error != "":
		return lab.StateSilent
	case !s.Ready:
		return lab.StateNotReady
	}
	return lab.StateReady
}

// why says what is wrong.
func (s Status) why() string { return cmp.Or(s.Error, strings.Join(s.Failing, ", ")) }

// LookLimit is more than an API server needs to find out that its etcd does not
// answer: two seconds for each check that asks etcd.
const LookLimit = 6 * time.Second

// Look asks all API servers of a lab whether they are ready.
func Look(ctx context.Context, c *lab.Cluster) []Status {
	ctx, cancel := context.WithTimeout(ctx, LookLimit)
	defer cancel()
	servers := Servers(c)
	out := make([]Status, len(servers))
	lab.Each(servers, func(i int, p *lab.Process) error {
		out[i] = LookAt(ctx, p)
		return nil
	})
	return out
}

func LookAt(ctx context.Context, p *lab.Process) Status {
	s := Status{Node: p.Node.Name, URL: PublicURL(p)}
	path := p.Alive
	switch {
	case p.Name == lab.ProgramAPIServer:
		path = "/readyz?verbose&exclude=etcd-readiness" // it asks what the check etcd asks
	case IsBalancer(p.Name):
		path = "/readyz"
	}
	code, body, err := p.Get(ctx, path)
	if err != nil {
		s.Error = err.Error()
		return s
	}
	s.Ready = code == http.StatusOK
	for line := range strings.Lines(body) {
		if name, ok := strings.CutPrefix(line, "[-]"); ok {
			name, _, _ = strings.Cut(name, " ")
			s.Failing = append(s.Failing, name)
		}
	}
	return s
}

// FindReady finds an API server that is ready: the one that says so first. It doesn't wait
// for hosts that are silent.
func FindReady(ctx context.Context, c *lab.Cluster) (*lab.Process, error) {
	ctx, cancel := context.WithTimeout(ctx, LookLimit)
	defer cancel()
	servers := Servers(c)
	type answer struct {
		from *lab.Process
		Status
	}
	answers := make(chan answer, len(servers))
	for _, p := range servers {
		go func() { answers <- answer{p, LookAt(ctx, p)} }()
	}
	var why []string
	for range servers {
		switch s := <-answers; s.State() {
		case lab.StateReady:
			return s.from, nil
		case lab.StateSilent:
			why = append(why, s.Error)
		default:
			why = append(why, fmt.Sprintf("%s fails %s", s.Node, strings.Join(s.Failing, ", ")))
		}
	}
	slices.Sort(why)
	return nil, fmt.Errorf("no API server is ready: %s", strings.Join(why, "; "))
}

// WaitReady waits until an API server is ready and has the namespace that all
// clusters have. It ends early when the process ends.
func WaitReady(ctx context.Context, p *lab.Process) error {
	return etcd.WaitWhileRunning(ctx, p, fmt.Sprintf("%s to be ready", p), func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, LookLimit)
		defer cancel()
		for _, path := range []string{"/readyz", "/api/v1/namespaces/default"} {
			if code, body, err := p.Get(ctx, path); err != nil {
				return err
			} else if code != http.StatusOK {
				return fmt.Errorf("%s says %d: %s", path, code, etcd.SummarizeHealth(body))
			}
		}
		return nil
	})
}

// WaitAlive waits until a program serves. It ends early when the process ends.
func WaitAlive(ctx context.Context, p *lab.Process) error {
	return etcd.WaitWhileRunning(ctx, p, fmt.Sprintf("%s to serve", p), func(ctx context.Context) error {
		code, body, err := p.Get(ctx, p.Alive)
		if err == nil && code != http.StatusOK {
			err = fmt.Errorf("%s says %d: %.100q", p.Alive, code, body)
		}
		return err
	})
}

// Lease is what says which of several controller managers, schedulers or operators works.
type Lease struct {
	Holder  string `json:"holderIdentity"`
	Renewed string `json:"renewTime"`
	Seconds int    `json:"leaseDurationSeconds"`
}

// GetLease reads NAMESPACE/NAME, or a lease of the control plane, such as kube-controller-manager.
func GetLease(ctx context.Context, p *lab.Process, name string) (Lease, error) {
	if namespace, rest, found := strings.Cut(name, "/"); found {
		return readLease(ctx, p, url.PathEscape(namespace), rest)
	}
	return readLease(ctx, p, "kube-system", name)
}

func readLease(ctx context.Context, p *lab.Process, namespace, name string) (Lease, error) {
	var out struct{ Spec Lease }
	answer, err := Request(ctx, p, http.MethodGet, "/apis/coordination.k8s.io/v1/namespaces/"+namespace+"/leases/"+url.PathEscape(name), "", "")
	if err != nil {
		return out.Spec, err
	}
	return out.Spec, json.Unmarshal([]byte(answer), &out)
}

// ConfigMap is the object that drills write and read: text under one key. Its name is
// NAME in the namespace default, or NAMESPACE/NAME.
type ConfigMap struct {
	Metadata struct {
		Name            string            `json:"name"`
		UID             string            `json:"uid"`
		ResourceVersion string            `json:"resourceVersion"` // the revision of etcd
		Annotations     map[string]string `json:"annotations"`
	} `json:"metadata"`
	Data map[string]string `json:"data"`
}

// Value is the text that PutConfigMap wrote.
func (m ConfigMap) Value() string { return m.Data["value"] }

// Revision is that of etcd at which it was written last.
func (m ConfigMap) Revision() int64 {
	n, _ := strconv.ParseInt(m.Metadata.ResourceVersion, 10, 64) // 0: it was never stored
	return n
}

// RefusedError is an explicit no of an API server.
type RefusedError struct {
	Server  string
	Code    int
	Message string
}

func (e *RefusedError) Error() string { return fmt.Sprintf("%s: %d: %s", e.Server, e.Code, e.Message) }

// PutConfigMap writes a ConfigMap, whether it exists or not.
func PutConfigMap(ctx context.Context, p *lab.Process, name, value string) (ConfigMap, error) {
	object, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]string{"name": path.Base(name)}, "data": map[string]string{"value": value}})
	if err != nil {
		return ConfigMap{}, err
	}
	return requestConfigMap(ctx, p, http.MethodPatch, name, "?fieldManager=etcdrill&force=true", string(object))
}

// GetConfigMap reads a ConfigMap. The API server asks etcd for it, with a quorum.
func GetConfigMap(ctx context.Context, p *lab.Process, name string) (ConfigMap, error) {
	return requestConfigMap(ctx, p, http.MethodGet, name, "", "")
}

// FindConfigMap finds a ConfigMap in the list of its namespace. API servers answer lists from
// memory.
func FindConfigMap(ctx context.Context, p *lab.Process, name string) (ConfigMap, error) {
	namespace, name, found := strings.Cut(name, "/")
	if !found {
		namespace, name = "default", namespace
	}
	var list struct{ Items []ConfigMap }
	if err := GetObject(ctx, p, "/api/v1/namespaces/"+url.PathEscape(namespace)+"/configmaps", &list); err != nil {
		return ConfigMap{}, err
	}
	for _, m := range list.Items {
		if m.Metadata.Name == name {
			return m, nil
		}
	}
	return ConfigMap{}, &RefusedError{Server: p.String(), Code: http.StatusNotFound, Message: "the list has no ConfigMap " + name}
}

func requestConfigMap(ctx context.Context, p *lab.Process, method, name, query, body string) (m ConfigMap, err error) {
	namespace, name, found := strings.Cut(name, "/")
	if !found {
		namespace, name = "default", namespace
	}
	answer, err := Request(ctx, p, method, "/api/v1/namespaces/"+url.PathEscape(namespace)+"/configmaps/"+url.PathEscape(name)+query, "application/apply-patch+yaml", body)
	if err != nil {
		return m, err
	}
	if err := json.Unmarshal([]byte(answer), &m); err != nil || m.Revision() == 0 {
		return m, fmt.Errorf("%s: answer without an object: %.200q", p, answer)
	}
	return m, nil
}

// CreateNamespace creates a namespace.
func CreateNamespace(ctx context.Context, p *lab.Process, name string) error {
	_, err := Request(ctx, p, http.MethodPost, "/api/v1/namespaces", "application/json", fmt.Sprintf(`{"metadata": {"name": %q}}`, name))
	return err
}

// API answers requests as an API server does: a process of a lab, or a [Context].
type API interface {
	// Send returns the HTTP status and the body. No answer is an error.
	Send(ctx context.Context, method, path, contentType, body string) (int, string, error)
	String() string // for errors
}

// Request returns the answer to a request that was accepted.
func Request(ctx context.Context, p API, method, path, contentType, body string) (string, error) {
	code, answer, err := p.Send(ctx, method, path, contentType, body)
	if err != nil || code/100 == 2 {
		return answer, err
	}
	var status struct{ Message string }
	if json.Unmarshal([]byte(answer), &status) != nil || status.Message == "" {
		status.Message = strings.TrimSpace(answer)
	}
	return "", &RefusedError{Server: p.String(), Code: code, Message: status.Message}
}
