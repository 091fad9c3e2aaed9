package kube

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
)

// Context is the way to a cluster that a user has, as their kubectl knows it.
type Context struct {
	Name      string
	Namespace string    // for what has no other one
	Stderr    io.Writer // gets what the command says that signs in

	server string
	user   contextUser
	client http.Client

	mu    sync.Mutex
	got   credential // of a command
	until time.Time  // when it expires; zero: never
}

// Kubeconfig is a kubeconfig. A list of files is read as one.
type Kubeconfig struct {
	Contexts []struct {
		Name    string
		Context struct{ Cluster, User, Namespace string }
	}
	Clusters []struct {
		Name    string
		Cluster contextCluster
	}
	Users []struct {
		Name string
		User contextUser
	}
}

type contextCluster struct {
	Server   string
	CA       string `yaml:"certificate-authority-data"` // as base64, like all data here
	CAFile   string `yaml:"certificate-authority"`
	Insecure bool   `yaml:"insecure-skip-tls-verify"`
	Name     string `yaml:"tls-server-name"`
	Proxy    string `yaml:"proxy-url"`
}

type contextUser struct {
	Cert         string `yaml:"client-certificate-data"`
	CertFile     string `yaml:"client-certificate"`
	Key          string `yaml:"client-key-data"`
	KeyFile      string `yaml:"client-key"`
	Token        string
	TokenFile    string `yaml:"tokenFile"`
	Username     string
	Password     string
	As           string
	AsUID        string              `yaml:"as-uid"`
	AsGroups     []string            `yaml:"as-groups"`
	AsExtra      map[string][]string `yaml:"as-user-extra"`
	AuthProvider any                 `yaml:"auth-provider"`
	Exec         *struct {
		APIVersion string `yaml:"apiVersion"`
		Command    string
		Args       []string
		Env        []struct{ Name, Value string }
		Hint       string `yaml:"installHint"`
	}
}

// credential is what a command answers that knows how to sign in.
type credential struct {
	Token string `json:"token"`
	Cert  string `json:"clientCertificateData"`
	Key   string `json:"clientKeyData"`
}

// configFiles lists the files that kubectl reads. file is that of --kubeconfig.
func configFiles(file string) ([]string, error) {
	if list := cmp.Or(file, os.Getenv("KUBECONFIG")); list != "" {
		return filepath.SplitList(list), nil
	}
	home, err := os.UserHomeDir()
	return []string{filepath.Join(home, ".kube", "config")}, err
}

// readConfig reads the files of a user. Of several things with one name the first counts.
func readConfig(files []string) (Kubeconfig, error) {
	var all Kubeconfig
	for _, file := range files {
		data, err := os.ReadFile(file)
		if errors.Is(err, os.ErrNotExist) && len(files) > 1 {
			continue // as kubectl does
		}
		if err != nil {
			return all, lab.KeyErrorf("{kubeconfig}: %w", err)
		}
		var c Kubeconfig
		if err := lab.DecodeYAML(data, &c); err != nil {
			return all, lab.KeyErrorf("{kubeconfig}: %s: expected a kubeconfig file", file) // the error would quote it
		}
		beside := func(name *string) {
			if *name != "" && !filepath.IsAbs(*name) {
				*name = filepath.Join(filepath.Dir(file), *name)
			}
		}
		for i := range c.Clusters {
			beside(&c.Clusters[i].Cluster.CAFile)
		}
		for i := range c.Users {
			u := &c.Users[i].User
			beside(&u.CertFile)
			beside(&u.KeyFile)
			beside(&u.TokenFile)
			if u.Exec != nil && strings.ContainsRune(u.Exec.Command, filepath.Separator) { // else it is in PATH
				beside(&u.Exec.Command)
				u.Exec.Command, _ = filepath.Abs(u.Exec.Command)
			}
		}
		all.Contexts, all.Clusters, all.Users = append(all.Contexts, c.Contexts...), append(all.Clusters, c.Clusters...), append(all.Users, c.Users...)
	}
	return all, nil
}

// OpenContext finds a context by its name in a kubeconfig, or in those that kubectl reads if file is
// empty. No name is an error that lists them: the current one may be that of another cluster tomorrow.
func OpenContext(file, name string) (*Context, error) {
	files, err := configFiles(file)
	if err != nil {
		return nil, err
	}
	all, err := readConfig(files)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, c := range all.Contexts {
		if names = append(names, c.Name); c.Name != name {
			continue
		}
		out := &Context{Name: name, Namespace: cmp.Or(c.Context.Namespace, "default"), Stderr: os.Stderr}
		for _, u := range all.Users {
			if u.Name == c.Context.User {
				out.user = u.User
				break
			}
		}
		for _, cluster := range all.Clusters {
			if cluster.Name == c.Context.Cluster {
				return out, out.connect(cluster.Cluster)
			}
		}
		return nil, fmt.Errorf("context %s: the kubeconfig has no cluster %q", name, c.Context.Cluster)
	}
	where := strings.Join(files, ", ")
	if len(names) == 0 {
		return nil, fmt.Errorf("%s has no cluster context", where)
	}
	if name == "" {
		return nil, fmt.Errorf("expected the name of a cluster's context. %s has %s", where, strings.Join(names, ", "))
	}
	return nil, fmt.Errorf("no context %q. %s has %s", name, where, strings.Join(names, ", "))
}

// connect prepares requests, without a connection.
func (c *Context) connect(to contextCluster) error {
	fail := func(err error) error { return fmt.Errorf("context %s: %w", c.Name, err) }
	at, err := url.Parse(to.Server)
	if err != nil || at.Host == "" {
		return fail(errors.New("expected a server such as https://192.0.2.1:6443"))
	}
	if c.user.AuthProvider != nil {
		return fail(errors.New("it authenticates with an auth-provider, which Kubernetes has dropped: expected a token, a certificate or exec"))
	}
	settings := &tls.Config{InsecureSkipVerify: to.Insecure, ServerName: to.Name}
	ca, err := readEither(to.CA, to.CAFile)
	if err != nil {
		return fail(err)
	}
	if len(ca) > 0 {
		settings.RootCAs = x509.NewCertPool()
		if !settings.RootCAs.AppendCertsFromPEM(ca) {
			return fail(errors.New("expected certificates in certificate-authority"))
		}
	}
	cert, err := readEither(c.user.Cert, c.user.CertFile)
	key, kerr := readEither(c.user.Key, c.user.KeyFile)
	if err := errors.Join(err, kerr); err != nil {
		return fail(err)
	}
	settings.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		cert, key := cert, key
		if len(cert) == 0 {
			given, err := c.signIn(r.Context())
			if err != nil || given.Cert == "" {
				return &tls.Certificate{}, err
			}
			cert, key = []byte(given.Cert), []byte(given.Key)
		}
		pair, err := tls.X509KeyPair(cert, key)
		return &pair, err
	}
	proxy := http.ProxyFromEnvironment
	if to.Proxy != "" {
		by, err := url.Parse(to.Proxy)
		if err != nil {
			return fail(errors.New("expected a URL as proxy-url"))
		}
		proxy = http.ProxyURL(by)
	}
	c.server = strings.TrimSuffix(to.Server, "/")
	c.client = http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{Proxy: proxy, TLSClientConfig: settings, ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute}}
	return nil
}

// readEither reads what a kubeconfig has as data or as the name of a file; nothing if it has neither.
func readEither(data, file string) ([]byte, error) {
	if data != "" || file == "" {
		return base64.StdEncoding.DecodeString(data)
	}
	return os.ReadFile(file)
}

// String names the cluster as its user does.
func (c *Context) String() string { return "context " + c.Name }

// Send sends a request as the user of the context.
func (c *Context) Send(ctx context.Context, method, path, contentType, body string) (int, string, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.server+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	token := c.user.Token
	if c.user.TokenFile != "" { // read each time, because it is renewed
		data, err := os.ReadFile(c.user.TokenFile)
		if err != nil {
			return 0, "", fmt.Errorf("%s: %w", c, err)
		}
		token = strings.TrimSpace(string(data))
	}
	if c.user.Exec != nil {
		given, err := c.signIn(ctx)
		if err != nil {
			return 0, "", err
		}
		token = given.Token
	}
	switch {
	case token != "":
		req.Header.Set("Authorization", "Bearer "+token)
	case c.user.Username != "":
		req.SetBasicAuth(c.user.Username, c.user.Password)
	}
	c.user.impersonate(req.Header)
	resp, err := c.client.Do(req)
	if err != nil {
		return 0, "", fmt.Errorf("%s: %w", c, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusUnauthorized {
		c.forget()
	}
	answer, err := io.ReadAll(io.LimitReader(resp.Body, 64<<20))
	if err != nil {
		return 0, "", fmt.Errorf("%s: %s: %w", c, path, err)
	}
	return resp.StatusCode, string(answer), nil
}

// impersonate makes a request one of the user that the kubeconfig names with `as`.
func (u contextUser) impersonate(h http.Header) {
	all := map[string][]string{"User": {u.As}, "Uid": {u.AsUID}, "Group": u.AsGroups}
	for key, values := range u.AsExtra {
		all["Extra-"+url.QueryEscape(key)] = values
	}
	for name, values := range all {
		for _, value := range values {
			if value != "" {
				h.Add("Impersonate-"+name, value)
			}
		}
	}
}

// signIn asks the command of the context for a credential, unless there is one that is still good. Managed
// clusters sign in that way.
func (c *Context) signIn(ctx context.Context) (credential, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	by := c.user.Exec
	if by == nil || c.got != (credential{}) && (c.until.IsZero() || time.Now().Before(c.until)) {
		return c.got, nil
	}
	cmd := exec.CommandContext(ctx, by.Command, by.Args...)
	cmd.Env = append(os.Environ(), fmt.Sprintf(`KUBERNETES_EXEC_INFO={"apiVersion":%q,"kind":"ExecCredential","spec":{"interactive":false}}`, by.APIVersion))
	for _, e := range by.Env {
		cmd.Env = append(cmd.Env, e.Name+"="+e.Value)
	}
	var says bytes.Buffer
	cmd.Stderr = io.MultiWriter(&says, c.Stderr) // it may wait until a code is entered in a browser
	out, err := cmd.Output()
	if err != nil {
		return credential{}, fmt.Errorf("%s: signing in with %s: %w: %s", c, by.Command, err, cmp.Or(strings.TrimSpace(says.String()), by.Hint))
	}
	var answer struct {
		Status struct {
			credential
			Expires time.Time `json:"expirationTimestamp"`
		} `json:"status"`
	}
	if err := json.Unmarshal(out, &answer); err != nil || answer.Status.credential == (credential{}) {
		return credential{}, fmt.Errorf("%s: %s answered without a credential", c, by.Command)
	}
	c.got, c.until = answer.Status.credential, answer.Status.Expires
	return c.got, nil
}

// forget makes the next request sign in again.
func (c *Context) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.got = credential{}
}

// ReadServer reads HOST:PORT from a kubeconfig. It is empty for another file.
func ReadServer(data []byte) string {
	var c Kubeconfig
	if lab.DecodeYAML(data, &c) != nil || len(c.Clusters) == 0 {
		return ""
	}
	return address.HostPort(c.Clusters[0].Cluster.Server)
}
