package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/endpoint"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// onlyRehearses is the annotation of commands that take --endpoints and --statefulset only to copy that cluster.
const onlyRehearses = "only-rehearses"

// AllowCopyOfAnyCluster lets a command that changes only labs be rehearsed wherever a cluster runs. It comes after AllowExisting.
func AllowCopyOfAnyCluster(cmd *cobra.Command) {
	cmd.Annotations[onlyRehearses] = "yes"
	AllowContainers(AllowEndpoints(cmd))
}

// AddressMembers makes the command reach the members of --endpoints or --statefulset through their client ports, one by one.
// It returns false for other targets, which stay as they are.
func (a *App) AddressMembers(ctx context.Context, labName string) (asClient bool, err error) {
	name := CommandName(a.Command)
	namesNoHosts := a.hasTyped("endpoints") || a.NamesStatefulSet()
	if a.Command.Annotations[onlyRehearses] != "" && namesNoHosts && !a.isRehearsing() {
		return false, exit.Usagef("%s changes only labs", name).Advise("--rehearse tries it on a copy of this cluster")
	}

	var c *lab.Cluster
	if a.NamesStatefulSet() {
		c, err = a.addressReplicas(ctx, labName)
	} else {
		c, err = a.addressEndpoints(ctx)
	}
	if c == nil || err != nil {
		return false, err
	}
	a.Existing.target = openCluster{c}
	return true, nil
}

// addressEndpoints returns nil without --endpoints.
func (a *App) addressEndpoints(ctx context.Context) (*lab.Cluster, error) {
	endpoints, err := a.Endpoints(ctx)
	if endpoints == nil || err != nil {
		return nil, err
	}
	if err := a.identifyEndpoints(ctx, endpoints); err != nil {
		return nil, err
	}
	c, err := endpoints.AddressMembers(ctx)
	return c, Judged(CommandName(a.Command), err)
}

// addressReplicas returns nil if the members must be reached through tool containers.
func (a *App) addressReplicas(ctx context.Context, labName string) (*lab.Cluster, error) {
	replicas, err := a.Forward(ctx, labName)
	if err != nil {
		return nil, err
	}
	for _, problem := range replicas.ListProblems() {
		a.Say("%s", problem)
	}
	c, err := replicas.AddressMembers(ctx)
	// A timeout is no reason for tool containers, which stay in the Pods.
	isClosed := slices.ContainsFunc(replicas.All, func(r *endpoint.Replica) bool { return r.Record.Answer.Refusal == etcd.ClosedPort })
	if errors.Is(err, endpoint.ErrSilent) && isClosed && !a.isRehearsing() {
		a.Say("etcd may not listen at localhost, where a port-forward leads, so etcdrill uses tool containers")
		return nil, nil
	}
	return c, Judged(CommandName(a.Command), err)
}
