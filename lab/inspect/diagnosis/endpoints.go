package diagnosis

import (
	"context"
	"crypto/x509"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/inspect/endpoint"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// SurveyEndpoints surveys a cluster of which only the client port is known.
func SurveyEndpoints(ctx context.Context, opened *endpoint.Cluster) *Survey {
	s := &Survey{Access: ByEndpoints, At: time.Now()}
	clients := opened.Only(func(*lab.Node) bool { return false })
	for _, m := range opened.Members {
		node := opened.NewNode(m)
		clients.Nodes = append(clients.Nodes, node)
		s.Hosts = append(s.Hosts, found.Host{Name: m.Name, Servers: []*found.Server{readEndpoint(ctx, m, node)}})
	}
	s.Hosts = append(s.Hosts, found.Host{Certificates: listCertificates(opened)})
	for _, c := range s.listClusters() {
		s.test(ctx, c, clients, Options{})
	}
	return s
}

func readEndpoint(ctx context.Context, m endpoint.Member, node *lab.Node) *found.Server {
	s := found.NewServer(m.URL, m.Status)
	switch {
	case m.Up:
		return s
	case m.NotCompared:
		s.Problem = m.Problem() + ". Add a URL that leads to it to --endpoints"
		return s
	}

	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_, body, _ := node.EtcdProcess().Get(ctx, "/health")
	s.Answer.Refusal = m.Refusal
	s.Answer.Health = found.ParseHealth(body)
	switch {
	case m.Refusal == etcd.ClosedPort && m.ID != "":
	case s.Answer.Health == survey.NoLeader: // a login needs a quorum
	case s.Answer.Health != "" && m.Refusal == etcd.NeedsLogin:
	default:
		s.Problem = m.Problem()
	}
	return s
}

func listCertificates(c *endpoint.Cluster) (all []found.Certificate) {
	add := func(what string, x *x509.Certificate, where string) {
		cert := found.Certificate{For: what, File: where, Until: x.NotAfter, Renew: "by hand"}
		if x.IsCA {
			cert = found.Certificate{For: "CA certificate", File: x.Subject.String(), Until: x.NotAfter}
		}
		if !slices.ContainsFunc(all, func(c found.Certificate) bool { return c.File == cert.File && c.Until.Equal(cert.Until) }) {
			all = append(all, cert)
		}
	}
	for _, pair := range c.TLS.Certificates {
		add("client certificate", pair.Leaf, c.Spec.Adopt.Cert)
	}
	for _, m := range c.Members {
		for _, x := range m.Chain {
			add("server certificate", x, m.URL)
		}
	}
	return all
}
