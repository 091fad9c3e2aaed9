package members

import (
	"context"
	"errors"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// DemandNewHosts is what hosts without a member need to join a cluster (FE6, FE50).
func DemandNewHosts(reader *survey.Reader, was state.Cluster, names []string) decide.Demands {
	demands := decide.DemandJoins(reader.Records.Named(names...), reader.Records.Named(was.Members.Names()...))
	for r, demand := range demands {
		demand.Joins = versions.Minor(was.Version)
		demand.IsNewHost = true
		demands[r] = demand
	}
	return demands
}

// checkNewHosts tests on the hosts that they can run a member, and reach the others.
func checkNewHosts(ctx context.Context, reader *survey.Reader, was state.Cluster, names []string) error {
	lacking := decide.CheckNeeds(ctx, reader, DemandNewHosts(reader, was, names))
	unreached := was.CheckPeers(ctx, reader.Env(), names)
	if lacking != nil && lab.VerdictOf(unreached) != lab.Fail { // What is lacking may be why the links could not be tested.
		return lacking
	}
	return errors.Join(lacking, unreached)
}

// checkRejoins is for members that leave and join again on their own hosts. Once they have left, the cluster takes the release
// of its oldest other member, and admits no older etcd.
func checkRejoins(ctx context.Context, reader *survey.Reader, was state.Cluster, names []string) error {
	others := slices.DeleteFunc(was.Members.Names(), func(name string) bool { return slices.Contains(names, name) })
	return decide.CheckNeeds(ctx, reader, decide.DemandJoins(reader.Records.Named(names...), reader.Records.Named(others...)))
}
