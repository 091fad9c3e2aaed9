package etcd

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
)

func TestASlowAnswerReplacesOnlyASimpleToken(t *testing.T) {
	for token, want := range map[string]string{"head.claims.signature": "head.claims.signature", "simple.12": "newer.13"} {
		s := &session{lab: &lab.Cluster{Dir: t.TempDir()}, token: token, logins: make(chan struct{}, 1)}
		if err := SaveLogin(s.lab.Dir, Login{Token: "newer.13"}); err != nil {
			t.Fatal(err)
		}
		invoke := func(context.Context, string, any, any, *grpc.ClientConn, ...grpc.CallOption) error {
			if present, _ := s.present(); present == token {
				return status.Error(codes.DeadlineExceeded, "slow")
			}
			return nil
		}
		if _, got, err := s.findToken(t.Context(), nil, invoke); got != want {
			t.Errorf("%s: got %q, %v", token, got, err)
		}
	}
}
