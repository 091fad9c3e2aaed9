// Package isolated runs etcd on a copy of data, apart from the cluster that the data is from (FE18). No peer can connect to it,
// it takes no setting from the environment, and it ends with etcdrill. Its requests to old peers go to a dead proxy, which Go
// doesn't use for peers on loopback.
package isolated

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	// DataDir is where the copy is in Server.Dir.
	DataDir = "data"
	// ClientSocket is where etcd listens in Server.Dir. The path is relative, because that of a socket must be short.
	ClientSocket = "client:0"
	// ForgetPeers is the flag for a copy of a member's files. A restored snapshot has no peers.
	ForgetPeers = "--force-new-cluster"

	peerURL = "unix://peer:0"
)

//go:embed run.sh
var runScript string

// Server describes an etcd on a copy.
type Server struct {
	Binary    string
	Name      string
	Dir       string   // an absolute path that only its owner can enter
	ClientURL string   // takes the place of ClientSocket
	Flags     []string // further ones
}

// Identity returns the flags that etcd shares with the etcdutl that restores a snapshot for it.
func (s Server) Identity() []string {
	return []string{"--name=" + s.Name, "--data-dir=" + path.Join(s.Dir, DataDir), "--initial-cluster=" + s.Name + "=" + peerURL,
		"--initial-advertise-peer-urls=" + peerURL}
}

func (s Server) argv() []string {
	clients := cmp.Or(s.ClientURL, "unix://"+ClientSocket)
	return slices.Concat([]string{"sh", "-c", runScript, "etcdrill", s.Binary}, s.Identity(), []string{
		"--listen-client-urls=" + clients, "--advertise-client-urls=" + clients, "--listen-peer-urls=" + peerURL, "--log-outputs=stderr",
		"--quota-backend-bytes=-1",                          // A quota would raise an alarm that stays in the data.
		"--heartbeat-interval=10", "--election-timeout=100", // It only has to elect itself.
	}, s.Flags)
}

// Runner is a lab.Host, or ThisMachine. It gives each command a process group of its own.
type Runner interface {
	Run(context.Context, lab.Cmd) (lab.Output, error)
}

// Process is a started Server. The caller ends it with Stop or Kill.
type Process struct {
	input  *io.PipeWriter
	cancel context.CancelFunc
	log    logBuffer
	ended  chan struct{}
	result error // of Run, once it has ended
}

// Start doesn't wait until etcd answers. The end of ctx kills it.
func (s Server) Start(ctx context.Context, on Runner) *Process {
	ctx, cancel := context.WithCancel(ctx)
	stdin, input := io.Pipe()
	p := &Process{input: input, cancel: cancel, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		_, p.result = on.Run(ctx, lab.Cmd{Argv: s.argv(), Dir: s.Dir, Stdin: stdin, Stdout: &p.log})
		if exit, ok := errors.AsType[*lab.ExitError](p.result); ok {
			exit.Argv = []string{s.Binary}
			exit.Output = lab.Output{Stderr: []byte(p.Log())}
		}
		_ = input.Close()
	}()
	return p
}

// ErrEnded says that etcd has ended while it was needed. Log and the result of Stop say why.
var ErrEnded = errors.New("etcd has ended on the copy")

// Use calls a function with a context that ends with etcd. If it fails for that reason, the error is ErrEnded.
func (p *Process) Use(ctx context.Context, use func(context.Context) error) error {
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-p.ended:
			cancel()
		case <-running.Done():
		}
	}()

	err := use(running)
	if err != nil && running.Err() != nil && ctx.Err() == nil {
		return ErrEnded
	}
	return err
}

// Await is lab.Until within Use.
func (p *Process) Await(ctx context.Context, what string, try func(context.Context) error) error {
	return p.Use(ctx, func(ctx context.Context) error { return lab.Until(ctx, what, try) })
}

// Stop lets etcd close its database, unless it has ended. It returns how it has ended, as lab.Host.Run does.
func (p *Process) Stop() error {
	defer p.cancel()
	_, _ = io.WriteString(p.input, "\n") // This fails only if it has ended.
	<-p.ended
	return p.result
}

// Kill ends etcd at once, and waits for that.
func (p *Process) Kill() {
	p.cancel()
	_ = p.input.Close()
	<-p.ended
}

// Log returns what etcd has printed so far.
func (p *Process) Log() string {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.log.text.String()
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(data []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(data)
}
