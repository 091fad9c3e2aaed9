package operate

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/renew"
)

// printEnded says how an operation was ended, given its state before that. A resume may only have finished its rollback.
func (a commands) printEnded(direction operation.Direction, s operation.State) error {
	switch {
	case direction == operation.Backward || !s.Back:
		return a.PrintPass(string(direction))
	case s.Reason == "": // Somebody has asked for that rollback.
		a.Say("%s was rolled back, and is not done", s.Name)
		return a.PrintPass(string(operation.Backward))
	}
	return &exit.Error{Code: exit.Trouble, Text: fmt.Sprintf("%s was rolled back, and is not done. It had failed in %s", s.Name, s.Reason)}
}

// abandon gives up on the unfinished operation.
func (a commands) abandon(ctx context.Context, c *lab.Cluster, labName string, dry bool) error {
	open, err := operation.Unfinished(c)
	if err != nil {
		return err
	}
	change := &recovery.Abandon{}
	request := cli.Request{Name: "rollback", Lab: labName, Change: change, Needs: lab.NeedRequests, DryRun: dry}
	if open != nil && open.Name == renew.Name { // The members may be out of reach with their expired certificates.
		change.Access = gate.Files
		request.Bare = true
	}
	if err := a.Pass(ctx, request); err != nil || dry {
		return err
	}
	return a.PrintPass("rollback --abandon")
}
