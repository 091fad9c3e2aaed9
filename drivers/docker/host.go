package docker

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/lab"
)

// Host is a container.
type Host struct {
	*host.Host
	direct    []string // addresses that can be reached from this machine
	engine    *client.Client
	container string            // name or id
	there     map[string]string // what the container has already, by its file on this machine
}

// executable is where the image has the etcdrill binary.
const executable = "/usr/local/bin/etcdrill"

// startServe starts a process in a container that serves it.
func startServe(ctx context.Context, engine *client.Client, container, dir string) (*host.Process, error) {
	exec, err := engine.ExecCreate(ctx, container, client.ExecCreateOptions{
		AttachStdin: true, AttachStdout: true, AttachStderr: true,
		Cmd: []string{executable, host.Word, dir},
	})
	if err != nil {
		return nil, err
	}
	// The connection is bound to its context, and stays.
	hijacked, err := engine.ExecAttach(context.WithoutCancel(ctx), exec.ID, client.ExecAttachOptions{})
	if err != nil {
		return nil, err
	}
	stdout, w := io.Pipe()
	p := &host.Process{Stdin: hijacked.Conn, Stdout: stdout, Stderr: &host.Tail{}}
	go func() {
		_, err := stdcopy.StdCopy(w, p.Stderr, hijacked.Reader)
		w.CloseWithError(err)
	}()
	return p, nil
}

// Put links to the etcdrill binary and to the programs of Kubernetes, which the
// container has already, instead of sending them.
func (h *Host) Put(ctx context.Context, path string, mode fs.FileMode, from io.Reader) error {
	if f, ok := from.(*os.File); ok && h.there[f.Name()] != "" {
		const link = `mkdir -p -m 0700 "${2%/*}" && ln -sfn "$1" "$2"`
		_, err := h.Run(ctx, lab.Cmd{Argv: []string{"sh", "-euc", link, "sh", h.there[f.Name()], path}})
		return err
	}
	return h.Host.Put(ctx, path, mode, from)
}

// Dial connects straight to the container where this machine has a way to it, else
// through the process that serves the host. etcd's port for peers is always
// reached that way: it takes them only from addresses that their certificates
// name.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("%s: dial %s: %w", h.Name(), addr, err)
	}
	if slices.Contains(h.direct, to) && port != strconv.Itoa(linux.PortsAt(0).Peer) {
		var d net.Dialer
		return d.DialContext(ctx, "tcp", addr)
	}
	return h.Host.Dial(ctx, addr)
}

// ProxyCommand is how ssh reaches the host. It is empty if this machine has a way of its own.
func (h *Host) ProxyCommand() string {
	if len(h.direct) > 0 {
		return ""
	}
	return lab.Quote([]string{"docker", "exec", "-i", h.container, "/usr/sbin/sshd", "-i"})
}
