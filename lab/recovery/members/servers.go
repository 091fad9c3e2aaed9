package members

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// API servers are clients of etcd that have to move along when its members do. Those that
// use the member of their own node go on without a restart, see kube.ConnectServers. Those
// that name the members are restarted, one after the other.

// connectServers leads the API servers to the members of a list.
func connectServers(ctx context.Context, e *lab.Env, members state.MemberList) error {
	if e.Spec.Kube.ControlPlanes == 0 {
		return nil
	}
	nodes, err := control.FindNodes(e.Cluster, members.Names())
	if err != nil {
		return err
	}
	return errors.Join(controlplane.ConnectServers(ctx, e, nodes), controlplane.NameMembers(ctx, e, nodes))
}

// openGateway leads the API server of a node to other members. It comes before the stop of
// the node's own member, so that the gateway has the port as soon as that one ends.
func openGateway(ctx context.Context, e *lab.Env, m *lab.Node, members state.MemberList) error {
	if m.Gateway == nil || len(members) == 0 {
		return nil
	}
	others, err := control.FindNodes(e.Cluster, members.Names())
	if err != nil {
		return err
	}
	return controlplane.OpenGateway(ctx, e, m, others)
}

// RetireMember removes a running member. If there are API servers, the member ends before
// it is removed: then it tells its clients to connect again, and a gateway takes them over.
// A member that is removed first just closes their connections.
func (c *StepBuilder) RetireMember(name, heir string) {
	x, _ := c.Members.Find(name)
	x.Down = true
	if c.Env.Spec.Kube.ControlPlanes > 0 && c.Members.WithMember(x).Forecast().Quorate() {
		c.fenceMember(name)
		c.removeMember(name, heir)
		return
	}
	c.removeMember(name, heir)
	c.fenceMember(name)
}

// findRemaining lists the members that serve when a member has ended, without those that
// leave later.
func (c *StepBuilder) findRemaining(name string) state.MemberList {
	return slices.DeleteFunc(slices.Clone(c.Members), func(x state.Member) bool {
		return x.Name == name || x.Down || x.Learner || slices.Contains(c.Leaving, x.Name)
	})
}

// noteListing says which API servers will not use new members, because they list those that were there before.
func noteListing(ctx context.Context, e *lab.Env, was state.Cluster, join []string) error {
	members, err := control.FindNodes(e.Cluster, was.Members.Names())
	if err != nil {
		return err
	}
	added, err := control.FindNodes(e.Cluster, join)
	if err != nil {
		return err
	}
	var urls []string
	for _, m := range added {
		urls = append(urls, m.Etcd.ClientURL)
	}
	for _, p := range controlplane.FindListing(ctx, e.Cluster, members) {
		e.Note(p.Node.Name, "its API server lists the current members, and is left unchanged. To let it use the new ones too, add %s to --etcd-servers in %s", strings.Join(urls, ","), p.Config)
	}
	return nil
}

// TellKubeadm is the name of the step after which kubeadm knows where etcd is.
const TellKubeadm = "update kubeadm-config"
