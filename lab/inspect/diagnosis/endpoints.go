package diagnosis

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/inspect/endpoint"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// fullShare is the part of the quota from which on it is a finding.
const fullShare = 0.8

// ExamineEndpoints is Examine for a cluster of which only the client port is known. The last finding says what that hides.
func ExamineEndpoints(ctx context.Context, c *endpoint.Cluster) (out []Finding, evidence Evidence) {
	up, now := cluster{label: "etcd"}, time.Now()
	certs := &found.Host{}
	addCertificate := func(what string, x *x509.Certificate, where string) {
		cert := found.Certificate{For: what, File: where, Until: x.NotAfter, Renew: "by hand"}
		if x.IsCA {
			cert = found.Certificate{For: "CA certificate", File: x.Subject.String(), Until: x.NotAfter}
		}
		if !slices.ContainsFunc(certs.Certificates, func(c found.Certificate) bool { return c.File == cert.File && c.Until.Equal(cert.Until) }) {
			certs.Certificates = append(certs.Certificates, cert)
		}
	}
	for _, pair := range c.TLS.Certificates {
		addCertificate("client certificate", pair.Leaf, c.Spec.Adopt.Cert)
	}
	var alarmed []string
	for _, m := range c.Members {
		for _, x := range m.Chain {
			addCertificate("server certificate", x, m.URL)
		}
		if out = append(out, explainEndpoint(ctx, c, m)...); m.Up {
			up.servers = append(up.servers, server{Server: &found.Server{Answer: found.Answer{Status: m.Status}}})
		}
		for _, a := range m.Alarms {
			if !slices.Contains(alarmed, a) {
				alarmed, out = append(alarmed, a), append(out, explainAlarm(a, up.label, "", lab.Quote([]string{"etcdctl", "--endpoints=" + m.URL}), m.Revision))
			}
		}
	}
	var look []lab.Status
	for _, m := range c.Members {
		look = append(look, m.Status)
	}
	out = evidence.Prove(ctx, c.Cluster, look, out)
	out = slices.Concat(out, explainCertificates(certs, now), up.explainReleases(), []Finding{{Advice, "",
		"not checked, because an endpoint doesn't show them: disks, clocks, logs, peer certificates and Kubernetes", []string{"# with ssh access: etcdrill doctor --inventory FILE"}, later}})
	sortFindings(out)
	return out, evidence
}

// explainEndpoint says what is wrong with one member.
func explainEndpoint(ctx context.Context, c *endpoint.Cluster, m endpoint.Member) []Finding {
	leaderless := []Finding{{Now, m.Name, "it has no leader, so it refuses writes: etcd has lost its quorum, or this member is cut off",
		[]string{"# check that most members are running and can reach each other"}, quorum}}
	node := c.NewNode(m)
	switch {
	case m.NotCompared:
		return []Finding{{Unknown, "", m.Problem(), []string{"# add a URL that leads to it to --endpoints"}, unreachable}}
	case m.Refusal == etcd.ClosedPort && m.ID != "":
		return []Finding{{Now, m.Name, "nothing is listening on " + m.URL, []string{"# check its host and its log"}, memberDown}}
	case !m.Up:
		quick, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if _, health, _ := node.EtcdProcess().Get(quick, "/health"); strings.Contains(health, "NO LEADER") { // a login needs a quorum
			return leaderless
		}
		return []Finding{{Unknown, "", m.Problem(), nil, unreachable}}
	case m.Leader == "":
		return leaderless
	}
	switch quota, err := etcd.ReadQuota(ctx, node); {
	case err != nil:
		return []Finding{{Unknown, m.Name, fmt.Sprintf("its database has %d MiB, but its quota is unknown, because %s/metrics doesn't tell it", m.DBSize>>20, m.URL), nil, diskFull}}
	case quota > 0 && float64(m.DBSize) > fullShare*float64(quota):
		return []Finding{{Soon, m.Name, fmt.Sprintf("its database uses %d%% of its quota of %s", 100*m.DBSize/quota, lab.Bytes(quota)),
			[]string{"# compact and defragment it, or raise quota-backend-bytes"}, diskFull}}
	}
	return nil
}
