package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// balancer is a program that a node in front of the API servers runs. The host has the
// program already. On a port of its own the balancer answers /healthz, and /readyz if it
// has an API server to send requests to. haproxy says there which API servers it uses, as
// an API server says which of its checks fail.
type balancer struct {
	args    []string // CONFIG is the file with the configuration
	config  string   // a template, see fillConfig
	server  string   // of the template: a line for each API server
	install string   // how a host gets the program
}

// balancers by program.
var balancers = map[string]balancer{
	lab.ProgramHAProxy: {args: []string{"-db", "-f", "CONFIG"}, config: haproxyConfig, install: "`apt-get install haproxy` installs it",
		server: "  server NAME ADDRESS check check-ssl verify none\n"},
	lab.ProgramNginx: {args: []string{"-e", "stderr", "-c", "CONFIG"}, config: nginxConfig, install: "`apt-get install nginx-light libnginx-mod-stream` installs it",
		server: "    server ADDRESS max_fails=1 fail_timeout=2s;\n"},
	lab.ProgramEnvoy: {args: []string{"-c", "CONFIG", "--log-level", "warning"}, config: envoyConfig, install: "Debian has no package. See https://www.envoyproxy.io/docs/envoy/latest/start/install",
		server: "        - endpoint: {address: {socket_address: {address: HOST, port_value: PORT}}}\n"},
	lab.ProgramKeepalived: {args: []string{"--dont-fork", "--log-console", "--vrrp", "-f", "CONFIG"}, config: keepalivedConfig, install: "`apt-get install keepalived` installs it"},
}

// NotInstalledError says that a host lacks the program of a balancer. The place is "this machine"
// or the name of a host.
func NotInstalledError(place, program string) error {
	return fmt.Errorf("%s has no %s. %s", place, program, balancers[program].install)
}

// startBalancers configures and starts all balancers of a lab. They need no API server
// for that. kubeadm needs the virtual IP early; else it is for waitForBalancers.
func startBalancers(ctx context.Context, c *lab.Cluster) error {
	if c.Spec.Kube.VirtualIP != "" {
		if err := checkVirtualIP(ctx, c); err != nil {
			return err
		}
	}
	return lab.Each(kube.FindProcesses(c, c.Spec.Kube.Balancer), func(_ int, b *lab.Process) error {
		for _, p := range b.Node.Others {
			if err := configureBalancer(ctx, c, p); err != nil {
				return err
			}
			if p != b && !c.Spec.Kube.HasPods() {
				continue
			}
			if err := p.Start(ctx); err != nil {
				return etcd.WithLog(ctx, p, fmt.Errorf("start of %s: %w", p, err))
			}
		}
		return kube.WaitAlive(ctx, b)
	})
}

// waitForBalancers waits until clients can use all balancers, and until the first one has
// the virtual IP. keepalived starts only now, because it would move the address if one
// balancer found an API server before the other one does.
func waitForBalancers(ctx context.Context, c *lab.Cluster) error {
	pair := kube.FindProcesses(c, c.Spec.Kube.Balancer)
	err := lab.Each(pair, func(_ int, b *lab.Process) error {
		return etcd.WaitWhileRunning(ctx, b, fmt.Sprintf("%s to find an API server", b), func(ctx context.Context) error {
			if s := kube.LookAt(ctx, b); !s.Ready {
				return errors.New(cmp.Or(s.Error, "it has none"))
			}
			return nil
		})
	})
	if err != nil || c.Spec.Kube.VirtualIP == "" {
		return err
	}
	keepers := kube.FindProcesses(c, lab.ProgramKeepalived)
	err = lab.Each(keepers, func(_ int, p *lab.Process) error { return p.Start(ctx) })
	if err != nil {
		return err
	}
	return etcd.WaitWhileRunning(ctx, keepers[0], fmt.Sprintf("%s to take %s", keepers[0], c.Spec.Kube.VirtualIP), func(ctx context.Context) error {
		holders, err := FindHolders(ctx, c)
		if err == nil && !slices.Equal(holders, []string{pair[0].Node.Name}) {
			err = fmt.Errorf("it is at %q", holders)
		}
		return err
	})
}

// configureBalancer writes the configuration of a balancer, and the arguments that name
// it.
func configureBalancer(ctx context.Context, c *lab.Cluster, p *lab.Process) error {
	dir := path.Dir(p.Config)
	fill := fillConfig
	if p.Name == lab.ProgramKeepalived {
		if err := lab.WriteFile(ctx, p.Node.Host, path.Join(dir, askFile), 0o700, []byte(askScript)); err != nil {
			return err
		}
		fill = fillKeepalived
	}
	config, err := fill(ctx, c, p, dir)
	if err != nil {
		return err
	}
	file := path.Join(dir, p.Name+".conf")
	if err := lab.WriteFile(ctx, p.Node.Host, file, 0o600, []byte(config)); err != nil {
		return err
	}
	args := strings.ReplaceAll(strings.Join(balancers[p.Name].args, "\n")+"\n", "CONFIG", file)
	return lab.WriteFile(ctx, p.Node.Host, p.Config, 0o600, []byte(args))
}

// fillConfig fills the template of a balancer.
func fillConfig(ctx context.Context, c *lab.Cluster, p *lab.Process, dir string) (string, error) {
	b := balancers[p.Name]
	modules := ""
	if p.Name == lab.ProgramNginx {
		var err error
		if modules, err = findStream(ctx, p, path.Join(dir, "bin", p.Name)); err != nil {
			return "", err
		}
	}
	var servers, states strings.Builder
	for _, s := range kube.Servers(c) {
		u, err := url.Parse(kube.PublicURL(s))
		if err != nil {
			return "", err
		}
		servers.WriteString(strings.NewReplacer("NAME", s.Node.Name, "ADDRESS", u.Host, "HOST", u.Hostname(), "PORT", u.Port()).Replace(b.server))
		fmt.Fprintf(&states, `[%%[srv_is_up(api/%[1]s),iif(+,-)]]%[1]s %%[srv_is_up(api/%[1]s),iif(ok,failed)]\n`, s.Node.Name)
	}
	health, err := url.Parse(p.URLs[0])
	if err != nil {
		return "", err
	}
	front, err := url.Parse(kube.PublicURL(p))
	if err != nil {
		return "", err
	}
	host := front.Hostname()
	if c.Spec.Kube.VirtualIP != "" {
		host = "0.0.0.0" // the virtual address comes and goes
	}
	return modules + strings.NewReplacer("SERVERS", servers.String(), "STATES", states.String(), "LISTENHOST", host, "LISTENPORT", front.Port(), "LISTEN", net.JoinHostPort(host, front.Port()),
		"HEALTHHOST", health.Hostname(), "HEALTHPORT", health.Port(), "HEALTH", health.Host, "DIR", dir).Replace(b.config), nil
}

// haproxyConfig: an API server without etcd needs two seconds to say so. If the balancer
// waited less, it would have no API server at all while etcd elects a leader. TLS must be
// set up within "timeout connect" too.
const haproxyConfig = `defaults
  mode tcp
  timeout connect 1s
  timeout client 1h
  timeout server 1h
  timeout check 3s
  option redispatch 1
  retries 3
  default-server inter 1s fastinter 250ms downinter 500ms fall 2 rise 2 on-marked-down shutdown-sessions
frontend health
  mode http
  timeout client 5s
  bind HEALTH
  monitor-uri /healthz
  http-request return status 503 content-type text/plain lf-string "STATES" if { nbsrv(api) eq 0 }
  http-request return status 200 content-type text/plain lf-string "STATES"
frontend api
  bind LISTEN
  default_backend api
backend api
  option httpchk
  http-check send meth GET uri /readyz ver HTTP/1.1 hdr Host kubernetes
  http-check expect status 200
SERVERS`

// nginxConfig: only the commercial nginx sends requests of its own to servers. This one
// notices nothing but connections that fail, so an API server without etcd stays in use.
// It is one process, so that faults hit all of it.
const nginxConfig = `daemon off;
master_process off;
error_log stderr notice;
pid DIR/nginx.pid;
events {}
stream {
  upstream api {
SERVERS  }
  server {
    listen LISTEN;
    proxy_pass api;
    proxy_connect_timeout 1s;
    proxy_timeout 1h;
  }
}
http {
  access_log off;
  client_body_temp_path DIR/nginx-body;
  proxy_temp_path DIR/nginx-proxy;
  fastcgi_temp_path DIR/nginx-fastcgi;
  uwsgi_temp_path DIR/nginx-uwsgi;
  scgi_temp_path DIR/nginx-scgi;
  server {
    listen HEALTH;
    location / { return 200; }
  }
}
`

// findStream returns the line that loads the part of nginx that forwards TCP, if it is a
// file of its own.
func findStream(ctx context.Context, p *lab.Process, nginx string) (string, error) {
	out, err := p.Node.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{nginx, "-V"}})
	if err != nil {
		return "", err
	}
	built, dir := string(out.Stderr), ""
	for word := range strings.FieldsSeq(built) {
		if value, ok := strings.CutPrefix(word, "--modules-path="); ok {
			dir = value
		}
	}
	if !strings.Contains(built, "--with-stream=dynamic") {
		return "", nil
	}
	file := path.Join(dir, "ngx_stream_module.so")
	if _, err := p.Node.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"test", "-e", file}}); err != nil {
		return "", fmt.Errorf("%s can't forward TCP, because there is no %s. %s", p, file, balancers[p.Name].install)
	}
	return "load_module " + file + ";\n", nil
}

const envoyConfig = `static_resources:
  listeners:
  - name: api
    address: {socket_address: {address: LISTENHOST, port_value: LISTENPORT}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.tcp_proxy
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy
          stat_prefix: api
          cluster: api
          idle_timeout: 3600s
          max_connect_attempts: 3
  - name: health
    address: {socket_address: {address: HEALTHHOST, port_value: HEALTHPORT}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: health
          route_config:
            virtual_hosts:
            - name: health
              domains: ["*"]
              routes:
              - {match: {prefix: /}, direct_response: {status: 200}}
          http_filters:
          - name: envoy.filters.http.health_check
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.health_check.v3.HealthCheck
              pass_through_mode: false
              headers:
              - {name: ":path", string_match: {exact: /readyz}}
              cluster_min_healthy_percentages: {api: {value: 1}}
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  clusters:
  - name: api
    connect_timeout: 1s
    type: STATIC
    lb_policy: ROUND_ROBIN
    close_connections_on_host_health_failure: true
    common_lb_config: {healthy_panic_threshold: {value: 0}}
    health_checks:
    - timeout: 3s
      interval: 1s
      unhealthy_interval: 0.5s
      no_traffic_interval: 1s
      unhealthy_threshold: 2
      healthy_threshold: 2
      http_health_check: {path: /readyz}
      transport_socket_match_criteria: {check: tls}
    transport_socket_matches:
    - name: check
      match: {check: tls}
      transport_socket:
        name: envoy.transport_sockets.tls
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
    load_assignment:
      cluster_name: api
      endpoints:
      - lb_endpoints:
SERVERS`
