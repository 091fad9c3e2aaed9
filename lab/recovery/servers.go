package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/pki"
)

// API servers are clients of etcd that have to move along when its members do. Those that
// use the member of their own node go on without a restart, see kube.ConnectServers. Those
// that name the members are restarted, one after the other.

// connectServers leads the API servers to the members of a list.
func connectServers(ctx context.Context, e *lab.Env, members MemberList) error {
	if e.Spec.Kube.ControlPlanes == 0 {
		return nil
	}
	nodes, err := findNodes(e.Cluster, members.names())
	if err != nil {
		return err
	}
	return errors.Join(controlplane.ConnectServers(ctx, e, nodes), controlplane.NameMembers(ctx, e, nodes))
}

// openGateway leads the API server of a node to other members. It comes before the stop of
// the node's own member, so that the gateway has the port as soon as that one ends.
func openGateway(ctx context.Context, e *lab.Env, m *lab.Node, members MemberList) error {
	if m.Gateway == nil || len(members) == 0 {
		return nil
	}
	others, err := findNodes(e.Cluster, members.names())
	if err != nil {
		return err
	}
	return controlplane.OpenGateway(ctx, e, m, others)
}

// retireMember removes a running member. If there are API servers, the member ends before
// it is removed: then it tells its clients to connect again, and a gateway takes them over.
// A member that is removed first just closes their connections.
func (c *stepBuilder) retireMember(name, heir string) {
	x, _ := c.members.find(name)
	x.Down = true
	if c.e.Spec.Kube.ControlPlanes > 0 && c.members.withMember(x).forecast().Quorate() {
		c.fenceMember(name)
		c.removeMember(name, heir)
		return
	}
	c.removeMember(name, heir)
	c.fenceMember(name)
}

// findRemaining lists the members that serve when a member has ended, without those that
// leave later.
func (c *stepBuilder) findRemaining(name string) MemberList {
	return slices.DeleteFunc(slices.Clone(c.members), func(x Member) bool {
		return x.Name == name || x.Down || x.Learner || slices.Contains(c.leaving, x.Name)
	})
}

// ServerPlan says which URLs of etcd an API server names, if they change.
type ServerPlan struct {
	Node    string
	Was, To []string
}

// decideServers plans the restarts of API servers that name the members, or are to name
// them.
func (s *Switch) decideServers(ctx context.Context, e *lab.Env) ([]ServerPlan, error) {
	nodes, err := findNodes(e.Cluster, s.To)
	if err != nil {
		return nil, err
	}
	if e.Spec.Adopt != nil {
		outside, err := controlplane.FindOutsideServers(ctx, e.Cluster)
		if err != nil {
			return nil, err
		}
		if len(outside) > 0 {
			return nil, lab.Failf("the lab lacks control planes that use this etcd: %s. They would lose it. Add their hosts to the inventory, and adopt the cluster again. If they are gone for good, remove them from Kubernetes (`kubectl delete node`)", strings.Join(outside, ", "))
		}
	}
	direct := s.Direct || e.Spec.Adopt != nil // a gateway would end with the lab
	var out []ServerPlan
	for _, p := range kube.Servers(e.Cluster) {
		was, err := controlplane.ReadEndpoints(ctx, p)
		if err != nil {
			return nil, err
		}
		if controlplane.UsesOwnMember(p, was) && !direct {
			continue // a gateway does it
		}
		for _, raw := range was {
			if controlplane.FindMember(ctx, e.Cluster, p, raw) == nil {
				return nil, lab.Failf("the API server of %s uses etcd at %s, and etcdrill does not know to which member that leads. Name the members in its flag --etcd-servers first", p.Node.Name, raw)
			}
		}
		if to := controlplane.ChooseEndpoints(ctx, e.Cluster, p, was, nodes); !slices.Equal(was, to) {
			out = append(out, ServerPlan{p.Node.Name, was, to})
		}
	}
	return out, nil
}

// noteListing says which API servers will not use new members, because they list those that were there before.
func noteListing(ctx context.Context, e *lab.Env, was ClusterState, join []string) error {
	members, err := findNodes(e.Cluster, was.Members.names())
	if err != nil {
		return err
	}
	added, err := findNodes(e.Cluster, join)
	if err != nil {
		return err
	}
	var urls []string
	for _, m := range added {
		urls = append(urls, m.Etcd.ClientURL)
	}
	for _, p := range controlplane.FindListing(ctx, e.Cluster, members) {
		e.Note(p.Node.Name, "its API server lists the members that there are now, and stays as it is. To let it use the new ones too, add %s to --etcd-servers in %s", strings.Join(urls, ","), p.Config)
	}
	return nil
}

// tellKubeadm is the name of the step after which kubeadm knows where etcd is.
const tellKubeadm = "update kubeadm-config"

// changeServers restarts the API servers of a plan, one after the other.
func (c *stepBuilder) changeServers(plans []ServerPlan) {
	for _, x := range plans {
		c.named = append(c.named, x.Node)
		change := func(urls []string) func(context.Context, *lab.Env) error {
			return func(ctx context.Context, e *lab.Env) error {
				m, err := e.Node(x.Node)
				if err != nil {
					return err
				}
				p, err := m.Process(lab.ProgramAPIServer)
				if err != nil {
					return err
				}
				return controlplane.ChangeEndpoints(ctx, e, p, urls)
			}
		}
		c.addStep(operation.Step{
			Name:    fmt.Sprintf("restart the API server of %s with its new members", x.Node),
			Details: []string{"etcd-servers: " + strings.Join(x.To, ",")},
			Limit:   serverLimit,
			Do:      change(x.To),
			Undo:    change(x.Was),
		})
	}
	if len(plans) == 0 || !c.e.Spec.Kube.HasPods() {
		return
	}
	tell := func(urls []string) func(context.Context, *lab.Env) error {
		return func(ctx context.Context, e *lab.Env) error {
			return controlplane.ChangeKubeadmEndpoints(ctx, e.Cluster, urls)
		}
	}
	// Of different lists, the shortest is that of a node's own member. kubeadm knows only one way.
	shortest := func(a, b []string) int { return len(a) - len(b) }
	var was, to [][]string
	for _, x := range plans {
		was, to = append(was, x.Was), append(to, x.To)
	}
	c.addStep(operation.Step{Name: tellKubeadm, Do: tell(slices.MinFunc(to, shortest)), Undo: tell(slices.MinFunc(was, shortest))})
}

// renewServerAccess gives the API servers a new certificate for etcd from a CA, and makes them
// trust some CAs. With restart, it restarts one after the other, because an API server reads
// the CAs only when it starts. was says what the undo restores.
func (c *stepBuilder) renewServerAccess(what, by string, cas []string, restart bool, was []string) {
	for _, p := range kube.Servers(c.e.Cluster) {
		put := func(by string, cas []string) func(context.Context, *lab.Env) error {
			return func(ctx context.Context, e *lab.Env) error {
				issuer, err := readAuthorities(e, []string{by})
				if err != nil {
					return err
				}
				trust, err := readAuthorities(e, cas)
				if err != nil {
					return err
				}
				if err := kube.PutEtcdCertificate(ctx, p, issuer[0], pki.Bundle(trust...)); err != nil || !restart {
					return err
				}
				return etcd.RestartProcess(ctx, e, p)
			}
		}
		c.addStep(operation.Step{
			Name:   fmt.Sprintf("make the API server of %s %s", p.Node.Name, what),
			Limit:  serverLimit,
			Do:     put(by, cas),
			Verify: func(ctx context.Context, _ *lab.Env) error { return kube.WaitReady(ctx, p) },
			Undo:   put(was[0], was),
		})
	}
}

// serverLimit is how long an API server may take to end and to be ready again. The kubelet
// waits for open watches before it kills the old one.
const serverLimit = 3 * time.Minute
