package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube/gateway"
)

// An API server uses the etcd member of its own node. When that member leaves, a gateway
// takes over its port, see package gateway.

// gatewayFile is the configuration of the gateway of a node.
func gatewayFile(m *lab.Node) string { return path.Join(m.Host.Dir(), "gateway.json") }

// reachLimit is how long a host may take to say what runs on it.
const reachLimit = 10 * time.Second

// ConnectServers makes sure that all API servers reach etcd when these nodes are its
// members. It leaves out hosts that can't be reached. It may be called again.
func ConnectServers(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	return lab.Each(e.Nodes, func(_ int, m *lab.Node) error {
		if m.Gateway == nil || slices.Contains(members, m) {
			return nil // a member closes the gateway when it starts
		}
		bound, cancel := context.WithTimeout(ctx, e.Spec.Long(reachLimit))
		defer cancel()
		if _, err := m.Gateway.State(bound); err != nil && ctx.Err() == nil {
			e.Note(m.Name, "can't be reached, so its API server is not connected to the members (%s)", err)
			return nil
		}
		return OpenGateway(ctx, e, m, members)
	})
}

// OpenGateway leads the API server of a node to other members, as soon as its own one lets go
// of its ports. So it may be called before that member is stopped. An API server that names other members needs none.
func OpenGateway(ctx context.Context, e *lab.Env, m *lab.Node, members []*lab.Node) error {
	server, err := m.Process(lab.ProgramAPIServer)
	if err != nil {
		return err
	}
	uses, err := ReadEndpoints(ctx, server)
	if err != nil || !UsesOwnMember(server, uses) {
		return err
	}
	c := gateway.Config{}
	for _, url := range uses {
		c.Listen = append(c.Listen, hostOf(url))
	}
	if m.Etcd.PKI != "" {
		c.Cert, c.Key = EtcdCertificate(server)
	}
	var names []string
	for _, x := range members {
		c.To, names = append(c.To, hostOf(x.Etcd.ClientURL)), append(names, x.Name)
	}
	if len(c.To) == 0 {
		return fmt.Errorf("the API server of %s has no member of etcd to use", m.Name)
	}
	old, err := readGateway(ctx, m)
	if err != nil {
		return err
	}
	if !slices.Equal(old.Listen, c.Listen) || !slices.Equal(old.To, c.To) {
		e.Note(m.Name, "a gateway leads its API server to %s", strings.Join(names, ", "))
		if err := errors.Join(writeGateway(ctx, m, c), lab.WriteFile(ctx, m.Host, m.Gateway.Config, 0o600, []byte(gatewayFile(m)+"\n"))); err != nil {
			return err
		}
	}
	return m.Gateway.Start(ctx)
}

func hostOf(url string) string {
	_, host, _ := strings.Cut(url, "://")
	return host
}

// readGateway returns an empty configuration for a node whose gateway was never used.
func readGateway(ctx context.Context, m *lab.Node) (c gateway.Config, err error) {
	data, err := lab.ReadFile(ctx, m.Host, gatewayFile(m))
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	return c, err
}

func writeGateway(ctx context.Context, m *lab.Node, c gateway.Config) error {
	data, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return lab.WriteFile(ctx, m.Host, gatewayFile(m), 0o600, data)
}

// ResumeGateway starts the gateway of a node again if its API server needs it, for example
// after a boot.
func ResumeGateway(ctx context.Context, m *lab.Node) error {
	if m.Gateway == nil {
		return nil
	}
	c, err := readGateway(ctx, m)
	if err != nil || len(c.Listen) == 0 {
		return err
	}
	return m.Gateway.Start(ctx)
}

// CloseGateway gives the ports of etcd on a node back, if a gateway has them. Connections that
// are open stay so. It returns nil if there is no gateway.
func CloseGateway(ctx context.Context, m *lab.Node) error {
	if m.Gateway == nil {
		return nil
	}
	c, err := readGateway(ctx, m)
	if err != nil || len(c.Listen) == 0 {
		return err
	}
	addresses := c.Listen
	c.Listen = nil
	if err := writeGateway(ctx, m, c); err != nil {
		return err
	}
	return lab.Until(ctx, "the gateway of "+m.Name+" to give "+strings.Join(addresses, ", ")+" back", func(ctx context.Context) error {
		for _, address := range addresses {
			quick, cancel := context.WithTimeout(ctx, 10*time.Second)
			open, err := lab.IsListening(quick, m.Host, address)
			cancel()
			if err != nil {
				return err
			}
			if !open {
				continue
			}
			if st, err := m.Etcd.State(ctx); err != nil || st.Running {
				return err // it is the member that listens
			}
			return fmt.Errorf("it still listens at %s", address)
		}
		return ctx.Err()
	})
}

// memberService is the etcd of a node with a gateway. It takes its port back when it
// starts.
type memberService struct {
	lab.Service
	node *lab.Node
}

func (s *memberService) Start(ctx context.Context) error {
	there, err := etcd.Exists(ctx, s.node, s.node.Etcd.Config)
	if err != nil {
		return err
	}
	if there { // without its configuration, that of a removed member won't run
		if err := CloseGateway(ctx, s.node); err != nil {
			return err
		}
	}
	return s.Service.Start(ctx)
}
