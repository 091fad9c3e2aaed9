package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// UsersProof is the comparison of the members' users and roles. No hash of etcd covers them, and each member decides by its own
// whether it applies a write (etcd#11651).
type UsersProof struct {
	Proof
	// Minority are the members that differ from most. It is empty if there is no majority.
	Minority []string
}

// compareUsers refutes only if two readings in a row are the same, because a client may be changing users.
func compareUsers(ctx context.Context, c *lab.Cluster) UsersProof {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(compareLimit))
	defer cancel()

	var last [][]string
	var proof UsersProof
	err := lab.Until(ctx, "users and roles that can be compared", func(ctx context.Context) error {
		now, err := readRights(ctx, c)
		if err != nil {
			return err
		}
		proof = judgeRights(c.Nodes, now)
		isSettled := slices.EqualFunc(last, now, slices.Equal)
		last = now
		if proof.Result == Refuted && !isSettled {
			return errors.New("they keep changing")
		}
		return nil
	})
	if err != nil {
		return UsersProof{Proof: Proof{Unanswered, err.Error()}}
	}
	return proof
}

// readRights returns a sorted list of the users, roles and grants of each member.
func readRights(ctx context.Context, c *lab.Cluster) ([][]string, error) {
	all := make([][]string, len(c.Nodes))
	err := lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		cli, err := etcd.Local(c, m)
		if err != nil {
			return err
		}
		defer func() { _ = cli.Close() }()
		users, err := datadir.AskUsers(ctx, cli)
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}

		all[i] = users.ListGrants()
		for name := range users.ByName {
			all[i] = append(all[i], fmt.Sprintf("user %q", name))
		}
		for _, name := range users.Roles {
			all[i] = append(all[i], fmt.Sprintf("role %q", name))
		}
		slices.Sort(all[i])
		return nil
	})
	return all, err
}

func judgeRights(members []*lab.Node, rights [][]string) UsersProof {
	listWith := func(holds func(own []string) bool) (names []string) {
		for i, m := range members {
			if holds(rights[i]) {
				names = append(names, m.Name)
			}
		}
		return names
	}

	var differences []string
	for _, right := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(rights...)))) {
		holders := listWith(func(own []string) bool {
			_, has := slices.BinarySearch(own, right)
			return has
		})
		if len(holders) < len(members) {
			differences = append(differences, fmt.Sprintf("the %s (only on %s)", right, strings.Join(holders, ", ")))
		}
	}
	if len(differences) == 0 {
		return UsersProof{Proof: Proof{Result: Proved}}
	}

	proof := UsersProof{Proof: Proof{Refuted, lab.JoinFirst(differences, 3)}}
	for _, model := range rights {
		others := listWith(func(own []string) bool { return !slices.Equal(own, model) })
		if len(members)-len(others) >= lab.Quorum(len(members)) {
			proof.Minority = others
		}
	}
	return proof
}
