package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/endpoint"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Forwarded is what the members have told through their client ports.
type Forwarded struct {
	*endpoint.Replicas
	// HasTools says that Identify would add no container, because an earlier command has added them.
	HasTools bool
}

// Forward asks the members, and leaves no trace. It needs no Identify.
func (s *Site) Forward(ctx context.Context) (*Forwarded, error) {
	members, err := s.platform.Forward(ctx)
	if err != nil {
		return nil, err
	}
	s.warnOfBinaries(s.platform.ReadMachines(ctx))
	var replicas []*endpoint.Replica
	var ports []clientPort
	for _, m := range members {
		r := &endpoint.Replica{Name: m.Name, Error: m.Why, State: m.State}
		replicas = append(replicas, r)
		if m.State == "" {
			port := findClientPort(ctx, m)
			ports = append(ports, port)
			r.URL = port.scheme + "://" + net.JoinHostPort(m.Name, port.number)
			r.MemoryLimit = m.MemoryLimit
			r.Settings = port.start.All
			r.Dial = func(ctx context.Context) (net.Conn, error) { return m.Dial(ctx, port.number) }
		}
	}

	bare := s.Bare()
	config, err := newClientTLS(ctx, s.options.Access, ports)
	if err != nil {
		return nil, err
	}
	unread := findLogin(ctx, bare.Spec.Adopt, ports)
	c := &Forwarded{Replicas: endpoint.AskReplicas(ctx, bare, config, replicas)}
	c.HasTools = !slices.ContainsFunc(members, func(m supervisor.Forwarded) bool { return m.NeedsTool })
	for _, port := range ports {
		if r := c.Find(port.Name); !r.Up && port.guessed != nil {
			r.Error += ". The scheme and the port are guessed: " + port.guessed.Error()
		}
	}
	return c, cmp.Or(ctx.Err(), refuseWithoutLogin(replicas, unread))
}

// clientPort is that of a container that runs.
type clientPort struct {
	supervisor.Forwarded
	start          settings.Start
	scheme, number string
	guessed        error // why its settings are unknown
}

func findClientPort(ctx context.Context, m supervisor.Forwarded) clientPort {
	port := clientPort{Forwarded: m, scheme: "http", number: "2379"}
	port.start, port.guessed = found.ParseContained(m.Command, m.StartLog, func(file string) ([]byte, error) { return m.ReadFile(ctx, file) })
	if port.start.All["listen-client-urls"] == "" {
		port.guessed = cmp.Or(m.Unread, port.guessed)
	}
	if urls := settings.FindReachableURLs(port.start.ClientURLs, m.Name); len(urls) > 0 {
		url := address.ParseURL(urls[0])
		port.scheme = url.Scheme
		port.number = url.Port()
	}
	return port
}

// findLogin adds the root password, unless a user was typed. Its error matters only if etcd asks for one.
func findLogin(ctx context.Context, access *lab.Adopt, ports []clientPort) (unread error) {
	if access.User != "" {
		return nil
	}
	for _, port := range ports {
		password, err := findRootPassword(port.Command, func(file string) ([]byte, error) { return port.ReadFile(ctx, file) })
		if password != "" {
			access.User = "root"
			access.Password = password
			return nil
		}
		unread = cmp.Or(unread, err, port.Unread)
	}
	return unread
}

// findRootPassword is empty unless the container gets one in the way of Bitnami's image.
func findRootPassword(command found.Command, read func(file string) ([]byte, error)) (string, error) {
	file := command.Variable("ETCD_ROOT_PASSWORD_FILE")
	if file == "" {
		return command.Variable("ETCD_ROOT_PASSWORD"), nil
	}
	data, err := read(file)
	return strings.TrimRight(string(data), "\n"), err
}

func refuseWithoutLogin(replicas []*endpoint.Replica, unread error) error {
	const refusal = "etcd has authentication enabled. Give --user and --password-file, for a user with the root role"
	switch {
	case !slices.ContainsFunc(replicas, func(r *endpoint.Replica) bool { return r.Record.Answer.Refusal == etcd.NeedsLogin }):
		return nil
	case unread != nil:
		return fmt.Errorf("%s. The container's own password is out of reach: %w", refusal, unread)
	}
	return errors.New(refusal)
}
