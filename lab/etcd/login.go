package etcd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
)

// Login is a user of a cluster that asks for passwords.
type Login struct {
	User, Password string
	// Token is what etcd gave for the password. All connections use it until etcd refuses it, because
	// each login takes a member a tenth of a second.
	Token string `json:",omitempty"`
}

// loginFile has the Login for a lab, in its directory on this machine.
const loginFile = "login.json"

// LoginFile is the file that SaveLogin writes.
func LoginFile(c *lab.Cluster) string { return filepath.Join(c.Dir, loginFile) }

// SaveLogin lets all clients of a lab log in. labDir is the lab's directory on this machine.
func SaveLogin(labDir string, l Login) error {
	data, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return lab.ReplaceFile(filepath.Join(labDir, loginFile), 0o600, bytes.NewReader(data), true)
}

// ReadLogin reads what SaveLogin saved. It returns nil if the lab needs no login.
func ReadLogin(c *lab.Cluster) (*Login, error) {
	if a := c.Spec.Adopt; keepsLoginInMemory(c) && a.User != "" {
		return &Login{User: a.User, Password: a.Password, Token: *cmp.Or(a.Direct.Token.Load(), new(string))}, nil
	}
	var l Login
	err := lab.ReadJSON(LoginFile(c), &l)
	if c.Dir == "" || errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("login for %s: %w", c.Title(), err)
	}
	return &l, nil
}

func keepsLoginInMemory(c *lab.Cluster) bool {
	return c.Spec.Target().Direct.Token != nil
}

// session logs in on a connection as soon as a request is refused without it. A login needs a
// quorum. So requests that need no login also work without one.
type session struct {
	Login
	lab      *lab.Cluster
	logins   chan struct{} // has room for one login at a time
	mu       sync.Mutex
	token    string
	answered bool // a member has answered a request with this token
}

// LoginOptions let connections of a lab log in.
func LoginOptions(c *lab.Cluster) []grpc.DialOption {
	l, err := ReadLogin(c)
	if l == nil && err == nil {
		return nil
	}
	s := &session{lab: c, logins: make(chan struct{}, 1)}
	if err == nil {
		s.Login, s.token = *l, l.Token
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(s.unary), grpc.WithChainStreamInterceptor(s.stream)}
}

// refusals are the answers to requests without a valid login.
var refusals = []error{rpctypes.ErrGRPCUserEmpty, rpctypes.ErrGRPCUserNotFound, rpctypes.ErrGRPCPermissionDenied, rpctypes.ErrGRPCInvalidAuthToken,
	rpctypes.ErrGRPCAuthOldRevision,
	errors.New("auth: user not found"), // the maintenance calls of etcd 3.5, for a certificate whose name is no user
}

func needsLogin(err error) bool {
	return err != nil && slices.ContainsFunc(refusals, func(r error) bool { return refusalText(r) == refusalText(err) })
}

// IsWrongPassword tells that etcd has refused a login.
func IsWrongPassword(err error) bool {
	return err != nil && strings.Contains(err.Error(), rpctypes.ErrAuthFailed.Error())
}

// refusalText is the message without its origin: etcd 3.4 passes on some errors as its own code
// has them, such as "auth: user name is empty" instead of "etcdserver: user name is empty".
func refusalText(err error) string {
	_, text, _ := strings.Cut(status.Convert(err).Message(), ": ")
	return text
}

// authenticate is the method that needs no login itself.
const authenticate = "/etcdserverpb.Auth/Authenticate"

func (s *session) unary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if method == authenticate {
		return invoke(ctx, method, req, reply, cc, opts...)
	}
	token, valid, err := s.findToken(ctx, cc, invoke)
	if err != nil {
		return err
	}
	if err = invoke(with(ctx, valid), method, req, reply, cc, opts...); needsLogin(err) {
		if err = s.renew(ctx, cc, token); err != nil {
			return err
		}
		if token, valid, err = s.findToken(ctx, cc, invoke); err != nil {
			return err
		}
		err = invoke(with(ctx, valid), method, req, reply, cc, opts...)
	}
	if c := status.Code(err); c == codes.DeadlineExceeded || c == codes.Unavailable {
		s.setToken(token, false) // the member may be one of another cluster when it answers again
	}
	return err
}

// stream first sends a request that logs in, because a refusal of the stream would come later.
func (s *session) stream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if _, err := pb.NewKVClient(cc).Range(ctx, harmless); err != nil && refusalText(err) != refusalText(rpctypes.ErrGRPCPermissionDenied) {
		return nil, err
	}
	token, _ := s.present()
	return open(with(ctx, token), desc, cc, method, opts...)
}

// harmless is a request that every member answers at once, also without a quorum.
var harmless = &pb.RangeRequest{Key: []byte(noKey), Serializable: true, CountOnly: true}

// tokenLimit is the limit for that answer.
const tokenLimit = time.Second

// findToken returns the present token, and again as valid if the member knows it.
//
// A token names an index of the log, and a member that has not applied so much does not answer
// (FE61). After a restore, and on a throwaway member, that may take forever.
func (s *session) findToken(ctx context.Context, cc *grpc.ClientConn, invoke grpc.UnaryInvoker) (token, valid string, err error) {
	for {
		token, answered := s.present()
		if answered || token == "" {
			return token, token, nil
		}
		limit := s.lab.Spec.Long(tokenLimit)
		if end, limited := ctx.Deadline(); limited {
			limit = min(limit, time.Until(end)/2) // leaves time to log in
		}
		quick, cancel := context.WithTimeout(ctx, limit)
		err := invoke(with(quick, token), pb.KV_Range_FullMethodName, harmless, &pb.RangeResponse{}, cc)
		silent := quick.Err() != nil || status.Code(err) == codes.DeadlineExceeded
		cancel()
		switch {
		case silent && isJWT(token): // The member is only slow, and a login would make it slower.
			s.setToken(token, true)
			return token, token, nil
		case silent && ctx.Err() == nil:
			if err := s.renew(ctx, cc, token); err != nil {
				return "", "", err
			}
		case needsLogin(err) && refusalText(err) != refusalText(rpctypes.ErrGRPCPermissionDenied):
			// It may also have waited until just before the limit.
			return token, "", nil
		default:
			s.setToken(token, err == nil)
			return token, token, nil
		}
	}
}

// isJWT tells a signed token from a simple one. It names no index of the log, so no member waits for that.
func isJWT(token string) bool { return strings.Count(token, ".") == 2 }

// present returns the token, and whether a member has answered a request with it.
func (s *session) present() (token string, answered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.token, s.answered
}

// setToken sets what present returns, unless there is another token meanwhile.
func (s *session) setToken(token string, answered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == token {
		s.answered = answered
	}
}

func with(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// loginLimit is the limit for a login.
const loginLimit = 10 * time.Second

// renew finds another token than the one that was refused. Of requests that are refused together,
// one logs in for all.
//
// The login continues if the request can't wait for it, so that a later one has a token. A slow
// member could never be asked otherwise.
func (s *session) renew(ctx context.Context, cc *grpc.ClientConn, refused string) error {
	select {
	case s.logins <- struct{}{}:
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
	done := make(chan error, 1)
	go func() {
		defer func() { <-s.logins }()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.lab.Spec.Long(loginLimit))
		defer cancel()
		done <- s.replace(ctx, cc, refused)
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("login as %s: %w", s.User, status.FromContextError(ctx.Err()).Err())
	}
}

// replace replaces the token, unless that was done before.
func (s *session) replace(ctx context.Context, cc *grpc.ClientConn, refused string) error {
	if now, _ := s.present(); now != refused {
		return nil
	}
	if l, err := ReadLogin(s.lab); err == nil && l != nil && l.Token != "" && l.Token != refused {
		s.keep(l.Token, false) // another connection has logged in
		return nil
	}
	answer, err := s.login(ctx, cc)
	switch message := status.Convert(err).Message(); {
	case err == nil:
	case message == status.Convert(rpctypes.ErrGRPCAuthNotEnabled).Message():
		answer = &pb.AuthenticateResponse{} // it asks for no password
	default:
		return fmt.Errorf("login as %s: %w", s.User, err)
	}
	s.keep(answer.Token, true)
	if keepsLoginInMemory(s.lab) {
		s.lab.Spec.Adopt.Direct.Token.Store(&answer.Token)
		return nil
	}
	return SaveLogin(s.lab.Dir, Login{User: s.User, Password: s.Password, Token: answer.Token})
}

// login asks for a token. A learner takes tokens of other members, but no passwords.
func (s *session) login(ctx context.Context, cc *grpc.ClientConn) (*pb.AuthenticateResponse, error) {
	q := &pb.AuthenticateRequest{Name: s.User, Password: s.Password}
	answer, err := pb.NewAuthClient(cc).Authenticate(ctx, q)
	for _, m := range s.lab.Nodes {
		if err == nil || status.Convert(err).Message() != status.Convert(rpctypes.ErrGRPCNotSupportedForLearner).Message() {
			break
		}
		conn, cerr := connect(s.lab, m)
		if cerr != nil {
			return nil, cerr
		}
		if there, aerr := pb.NewAuthClient(conn).Authenticate(ctx, q); aerr == nil {
			answer, err = there, nil
		}
		conn.Close()
	}
	return answer, err
}

func (s *session) keep(token string, answered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.token, s.answered = token, answered
}

// prompt is what etcdctl prints before it reads a password.
const prompt = "Password: \n"

// RunTool runs a command of ToolCmd and journals it. If the lab needs a login, etcdctl gets the
// password on its standard input, where no process list shows it.
func RunTool(ctx context.Context, e *lab.Env, m *lab.Node, cmd lab.Cmd) (lab.Output, error) {
	l, err := ReadLogin(e.Cluster)
	if err != nil {
		return lab.Output{}, err
	}
	if l == nil || filepath.Base(cmd.Argv[0]) != "etcdctl" {
		return e.Run(ctx, m.Host, cmd)
	}
	cmd.Argv = slices.Insert(slices.Clone(cmd.Argv), 1, "--user="+l.User)
	input := []io.Reader{strings.NewReader(l.Password + "\n")}
	if cmd.Stdin != nil {
		input = append(input, cmd.Stdin)
	}
	cmd.Stdin = io.MultiReader(input...)
	out, err := e.Run(ctx, m.Host, cmd)
	out.Stdout = []byte(strings.TrimPrefix(string(out.Stdout), prompt))
	return out, err
}

// AuthEnabled tells whether authentication is on. It is false if no member answers.
func AuthEnabled(ctx context.Context, c *lab.Cluster) bool {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(answer))
	defer cancel()
	cli, err := Client(c)
	if err != nil {
		return false
	}
	defer func() { _ = cli.Close() }()
	r, err := cli.AuthStatus(ctx)
	return err == nil && r.Enabled
}
