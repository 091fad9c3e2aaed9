package etcd

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// gRPC has only the text of its causes.
func TestClassifyRefusal(t *testing.T) {
	for text, want := range map[string]Refusal{
		`connection error: desc = "error reading server preface: remote error: tls: certificate required"`:                           NeedsClient,
		`connection error: desc = "transport: failed to write client preface: write tcp 10.0.0.1:4->10.0.0.1:2: write: broken pipe"`: NeedsClient,
		"write tcp 10.0.0.1:4->10.0.0.1:2: write: broken pipe":                                                                       NeedsClient,
		`connection error: desc = "error reading server preface: EOF"`:                                                               NeedsClient,
		`connection error: desc = "transport: Error while dialing: dial tcp 10.0.0.1:2379: connect: connection refused"`:             ClosedPort,
		"etcdserver: user name is empty": NeedsLogin,
		"auth: user name is empty":       NeedsLogin, // etcd 3.4
		"something else":                 OtherReason,
	} {
		if got := classifyRefusal(t.Context(), true, status.Error(codes.Unavailable, text)); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
	closed := status.Error(codes.Unavailable, `connection error: desc = "transport: Error while dialing: connection refused"`)
	if got := RefusalText(closed); got != "connection refused" {
		t.Errorf("a closed port: got %q", got)
	}
	if got := RefusalText(status.Error(codes.Unavailable, `connection error: desc = "transport: authentication handshake failed: x"`)); got != "authentication handshake failed: x" {
		t.Error(got)
	}
}
