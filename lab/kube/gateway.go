package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube/gateway"
)

// GatewayFile is the configuration of the gateway of a node.
func GatewayFile(m *lab.Node) string { return path.Join(m.Host.Dir(), "gateway.json") }

// ReadGateway returns an empty configuration for a node whose gateway was never used.
func ReadGateway(ctx context.Context, m *lab.Node) (c gateway.Config, err error) {
	data, err := lab.ReadFile(ctx, m.Host, GatewayFile(m))
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	return c, err
}

func WriteGateway(ctx context.Context, m *lab.Node, c gateway.Config) error {
	data, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return lab.WriteFile(ctx, m.Host, GatewayFile(m), 0o600, data)
}

// ResumeGateway starts the gateway of a node again if its API server needs it, for example
// after a boot.
func ResumeGateway(ctx context.Context, m *lab.Node) error {
	if m.Gateway == nil {
		return nil
	}
	c, err := ReadGateway(ctx, m)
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
	c, err := ReadGateway(ctx, m)
	if err != nil || len(c.Listen) == 0 {
		return err
	}
	addresses := c.Listen
	c.Listen = nil
	if err := WriteGateway(ctx, m, c); err != nil {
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
