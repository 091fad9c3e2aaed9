package kube

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// isLeading finds the metric of a program that holds a lease.
var isLeading = regexp.MustCompile(`(?m)^leader_election_master_status\{.*\} 1$`)

// FindHolder names the node whose program holds a lease, empty if it can't tell. The
// identity of a holder begins with the name of its host. Programs that share a host are
// asked.
func FindHolder(ctx context.Context, c *lab.Cluster, program string, lease Lease) string {
	host, _, _ := strings.Cut(lease.Holder, "_")
	if m, err := c.Node(nameInLab(c, host)); err == nil {
		return m.Name
	}
	for _, p := range FindProcesses(c, program) {
		bound, cancel := context.WithTimeout(ctx, answerLimit)
		_, metrics, err := p.Get(bound, "/metrics")
		cancel()
		if err == nil && isLeading.MatchString(metrics) {
			return p.Node.Name
		}
	}
	return ""
}

// WaitForHolder waits until a controller manager or a scheduler works. A restored lease has a holder that may be gone.
// Without a lease it can't tell, and the error is one of IsNotFound.
func WaitForHolder(ctx context.Context, server *lab.Process, program string) error {
	if _, err := GetLease(ctx, server, program); IsNotFound(err) {
		return err
	}
	return waitForRenewal(ctx, server, "kube-system", program)
}

func waitForRenewal(ctx context.Context, server *lab.Process, namespace, name string) error {
	first, kept := "", server.KeepConnections(1)
	return lab.Until(ctx, name+" to renew its lease", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, LookLimit)
		defer cancel()
		now, err := readLease(ctx, kept, namespace, name)
		if first = cmp.Or(first, now.Renewed); err == nil && now.Renewed == first {
			err = errors.New("it has not yet")
		}
		return err
	})
}
