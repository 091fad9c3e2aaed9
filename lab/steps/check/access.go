package check

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// isRejection tells whether an error's text says that a member has rejected etcdrill's login or certificate.
// Such a member runs, and may serve other clients.
func isRejection(text string) bool {
	if _, alert, isAlert := strings.Cut(text, "remote error: tls: "); isAlert {
		return strings.Contains(alert, "certificate")
	}
	causes := []error{rpctypes.ErrUserEmpty, rpctypes.ErrUserNotFound, rpctypes.ErrPermissionDenied, rpctypes.ErrAuthFailed,
		rpctypes.ErrInvalidAuthToken, rpctypes.ErrAuthOldRevision}
	return slices.ContainsFunc(causes, func(cause error) bool { return strings.Contains(text, cause.Error()) })
}

// isRejected tells whether the server has rejected etcdrill itself, and not this request.
func (p probe) isRejected() bool {
	if byKubernetes, ok := errors.AsType[*kube.RefusedError](p.err); ok {
		return byKubernetes.Code == http.StatusUnauthorized
	}
	return p.err != nil && isRejection(p.err.Error())
}

// findRejection returns why a client has no connection, if the member has rejected its certificate. A client's requests
// wait for a connection, so they only report a timeout.
func findRejection(ctx context.Context, cli *clientv3.Client) error {
	conn := cli.ActiveConnection()
	if conn.GetState() != connectivity.TransientFailure {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), glanceLimit)
	defer cancel()
	_, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{}, grpc.WaitForReady(false))
	if err == nil || !isRejection(err.Error()) {
		return nil
	}
	return err
}

// listRejecting returns the members that have no status because they reject etcdrill.
func listRejecting(look []lab.Status) []lab.Status {
	return slices.DeleteFunc(slices.Clone(look), func(s lab.Status) bool { return s.Absent || !isRejection(s.Error) })
}

// requireNoRejection returns an error if a member rejects etcdrill. It must not be left out like one that is down.
func requireNoRejection(look []lab.Status, question string) error {
	if rejecting := listRejecting(look); len(rejecting) > 0 {
		return explainNoAccess(rejecting[0], question)
	}
	return nil
}

// requireAccess returns an error if a voter has no status because of a login or either side's certificate. It runs, and may even lead.
func requireAccess(look []lab.Status, question string) error {
	for _, s := range look {
		isLockedOut := isRejection(s.Error) || strings.Contains(s.Error, "tls: ")
		if isLockedOut && !s.Absent && s.Role != "learner" {
			return explainNoAccess(s, question)
		}
	}
	return nil
}

func explainNoAccess(s lab.Status, question string) error {
	return fmt.Errorf("could not tell %s: %s runs, but its status can't be read: %s", question, s.Name, s.Error)
}
