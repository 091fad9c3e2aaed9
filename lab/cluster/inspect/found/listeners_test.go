package found_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// An etcd may make its own certificate, and it may speak HTTP at other URLs than gRPC.
//
//test:needs labs
func TestAskOtherListeners(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	m := labtest.Up(t, 1, 0, nil).Nodes[0]
	issuer, err := pki.New(time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := issuer.Issue("server", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	own := []string{"--cert-file=server.crt", "--key-file=server.key"}
	for name, c := range map[string]struct {
		args, env []string
		refusal   etcd.Refusal
		health    survey.Health
	}{
		"its own certificate":                {args: []string{"--auto-tls"}},
		"its own certificate, by a variable": {env: []string{"ETCD_AUTO_TLS=True"}},
		"no authority":                       {args: own},
		"HTTP elsewhere, and no certificate for clients": {args: append(own, "--trusted-ca-file=other.crt", "--client-cert-auth", "--listen-client-http-urls=http://HTTP"),
			refusal: etcd.NeedsClient, health: survey.Healthy},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			other, err := pki.New(time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			for file, data := range map[string][]byte{"other.crt": other.CA(), "server.crt": pair.Cert, "server.key": pair.Key} {
				if err := os.WriteFile(filepath.Join(dir, file), data, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			at := testenv.FreeAddresses(t, 3)
			args := []string{"--data-dir=data", "--listen-client-urls=https://" + at[0], "--advertise-client-urls=https://" + at[0],
				"--listen-peer-urls=http://" + at[1], "--initial-advertise-peer-urls=http://" + at[1], "--initial-cluster=default=http://" + at[1]}
			for _, a := range c.args {
				args = append(args, strings.Replace(a, "HTTP", at[2], 1))
			}
			cmd := exec.Command(filepath.Join(m.Etcd.Bin, "etcd"), args...)
			cmd.Dir, cmd.Env = dir, append(os.Environ(), c.env...)
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var s *found.Server
			err = lab.Until(ctx, "its answer", func(ctx context.Context) error {
				h := supervisors.Read(ctx, m.Host)
				h.API = nil
				h.Servers = slices.DeleteFunc(h.Servers, func(s *found.Server) bool { return s.PID != cmd.Process.Pid })
				if len(h.Servers) != 1 {
					return errors.New("it is not found")
				}
				found.Ask(ctx, []found.Host{h}, []lab.Host{m.Host}, lab.Adopt{})
				if s = h.Servers[0]; s.Answer.Refusal != c.refusal || s.Answer.Health != c.health || c.refusal == "" && s.Answer.Status.Leader == "" {
					return errors.New("it has not started")
				}
				return nil
			})
			if err != nil {
				t.Fatalf("%v: %+v", err, s)
			}
		})
	}
}
