package readdress

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// restartNode makes the programs of Kubernetes on a node read their settings again. files have changed.
//
// A kubelet that starts leaves the Pod of an older manifest alone until it reaches the API. That API server would
// keep its port and its old address, so it is ended while no kubelet runs.
func restartNode(ctx context.Context, e *lab.Env, m *lab.Node, files []string) error {
	kubelet, err := m.Process(lab.ProgramKubelet)
	if err != nil {
		return nil // it runs no Pods
	}
	if err := kubelet.Stop(ctx); err != nil {
		return err
	}
	err = lab.Each(m.Others, func(_ int, p *lab.Process) error {
		switch {
		case p.Name == lab.ProgramProxy && m.Leased != "": // in other clusters it is a DaemonSet
			return etcd.RestartProcess(ctx, e, p)
		case !kube.IsStaticPod(p.Name), p.Name == lab.ProgramAPIServer && !slices.Contains(files, p.Config) && !slices.Contains(files, hostsFile):
			return nil
		}
		return lab.Until(ctx, "the end of "+p.String(), func(ctx context.Context) error {
			if err := p.Signal(ctx, "KILL"); !errors.Is(err, lab.ErrNotRunning) {
				return cmp.Or(err, errors.New("there may be a second process"))
			}
			return nil
		})
	})
	return errors.Join(err, kubelet.Start(context.WithoutCancel(ctx)))
}

// restartBalancers restarts the balancers whose files have changed, as units or as static Pods.
func restartBalancers(ctx context.Context, e *lab.Env, m *lab.Node, files []string) error {
	const script = `if systemctl -q is-enabled "$1" 2>/dev/null || systemctl -q is-active "$1"; then exec systemctl restart "$1"; fi
pids=$(pgrep -x "$1") || [ $? = 1 ] || exit
for p in $pids; do if grep -qsE 'pod[0-9a-f]{32}' "/proc/$p/cgroup"; then kill "$p"; fi; done; :`
	for _, program := range []string{lab.ProgramKeepalived, lab.ProgramHAProxy, lab.ProgramNginx} {
		if !slices.ContainsFunc(files, func(file string) bool { return path.Dir(file) == "/etc/"+program }) {
			continue
		}
		if _, err := e.Run(ctx, m.Host, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", script, "sh", program}}); err != nil {
			return err
		}
	}
	return nil
}
