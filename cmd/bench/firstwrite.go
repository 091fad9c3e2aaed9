package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
)

// The floors. The first can drop acknowledged writes (FE18).
const (
	forceByHand = `systemctl stop etcd; cp -a /var/lib/etcd /var/lib/copy; sync -f /var/lib/copy
echo ETCD_FORCE_NEW_CLUSTER=true >/etc/default/etcd; systemctl start etcd`
	restoreByHand = `/opt/etcd/etcdutl snapshot restore /var/night.db --data-dir /var/lib/etcd --name n%d --initial-cluster %s \
--initial-advertise-peer-urls http://%s:2380; systemctl start etcd`
)

const undoForce = "systemctl stop etcd; rm -r /etc/default/etcd /var/lib/etcd; mv /var/lib/copy /var/lib/etcd; systemctl start etcd"

// firstWrite measures how long clients wait for a confirmed recover and restore.
func (b *bench) firstWrite(ctx context.Context) error {
	return b.onStockSites(ctx, func(s *stockSite, ctx context.Context, keys int) error {
		if _, err := s.fill(ctx, keys); err != nil {
			return err
		}
		if err := s.compareRecovery(ctx, keys); err != nil {
			return err
		}
		return s.compareRestore(ctx, keys)
	})
}

func (s *stockSite) compareRecovery(ctx context.Context, keys int) error {
	floor, err := s.timeForceByHand(ctx)
	if err != nil {
		return err
	}

	for _, survivor := range []struct{ state, script string }{
		{"running", "sleep 5"},
		{"restarted", "systemctl restart etcd; sleep 10"},
	} {
		if err := errors.Join(s.loseTwoDisks(ctx), s.on(ctx, 0, survivor.script)); err != nil {
			return err
		}
		ours, err := s.timeConfirmed(ctx, "recover")
		if err != nil {
			return err
		}
		row(fmt.Sprintf("recover, %s survivor, %d keys (force-new-cluster)", survivor.state, keys), []float64{ours}, []float64{floor}, "s")
	}
	return nil
}

// timeForceByHand leaves the cluster as it has found it.
func (s *stockSite) timeForceByHand(ctx context.Context) (float64, error) {
	const stop = "systemctl stop etcd; sleep 2"
	if err := errors.Join(s.on(ctx, 1, stop), s.on(ctx, 2, stop)); err != nil {
		return 0, err
	}
	floor, err := s.timeFirstWrite(ctx, func() error { return s.openSSH(ctx, "ssh", s.addresses[0], forceByHand) })
	if err != nil {
		return 0, err
	}

	const start = "systemctl start etcd"
	if err := s.on(ctx, 0, undoForce); err != nil {
		return 0, err
	}
	_, err = s.timeFirstWrite(ctx, func() error { return errors.Join(s.on(ctx, 1, start), s.on(ctx, 2, start)) })
	return floor, err
}

func (s *stockSite) compareRestore(ctx context.Context, keys int) error {
	file := filepath.Join(s.dir, "night.db")
	if _, err := snapshot.SaveWithVersion(ctx, zap.NewNop(), clientv3.Config{Endpoints: s.client.Endpoints()}, file); err != nil {
		return err
	}

	if err := s.loseAllDisks(ctx); err != nil {
		return err
	}
	ours, err := s.timeConfirmed(ctx, "restore", file)
	if err != nil {
		return err
	}

	if err := s.loseAllDisks(ctx); err != nil {
		return err
	}
	floor, err := s.timeFirstWrite(ctx, func() error {
		return lab.Each(s.addresses, func(i int, address string) error {
			if err := s.openSSH(ctx, "scp", file, address+":/var/night.db"); err != nil {
				return err
			}
			return s.openSSH(ctx, "ssh", address, fmt.Sprintf(restoreByHand, i+1, strings.Join(s.peers, ","), address))
		})
	})
	if err != nil {
		return err
	}
	row(fmt.Sprintf("restore to the first write, %d keys (scp, etcdutl)", keys), []float64{ours}, []float64{floor}, "s")
	return nil
}

func (s *stockSite) loseAllDisks(ctx context.Context) error {
	return lab.Each(s.addresses, func(i int, _ string) error {
		return s.on(ctx, i, "pkill -KILL -x etcd; systemctl stop etcd; rm -r /var/lib/etcd/*; sync -f /var")
	})
}

func (s *stockSite) openSSH(ctx context.Context, program string, args ...string) error {
	login := []string{"-F", "none", "-i", s.dir + "/id", "-o", "User=root", "-o", "UserKnownHostsFile=" + s.dir + "/known_hosts"}
	return runQuietly(exec.CommandContext(ctx, program, append(login, args...)...))
}

func runQuietly(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd.Path, err, out)
	}
	return nil
}

// readConsent returns the flags that confirm the plan of a command.
func readConsent(cmd *exec.Cmd) (string, error) {
	plan, _ := cmd.CombinedOutput()
	consent := regexp.MustCompile(`(--lose-writes )?--confirm \w+`).Find(plan)
	if consent == nil {
		return "", fmt.Errorf("no plan is offered: %s", plan)
	}
	return string(consent), nil
}

// timeConfirmed gets the code of the plan, and then times the whole command, with its diagnosis.
func (s *stockSite) timeConfirmed(ctx context.Context, args ...string) (float64, error) {
	consent, err := readConsent(s.etcdrill(ctx, args...))
	if err != nil {
		return 0, err
	}
	confirmed := s.etcdrill(ctx, append(args, strings.Fields(consent)...)...)
	return s.timeFirstWrite(ctx, func() error { return runQuietly(confirmed) })
}

// timeFirstWrite returns the seconds from the start of a repair until the first member acknowledges a write.
func (s *stockSite) timeFirstWrite(ctx context.Context, repair func() error) (float64, error) {
	return timeBeside(ctx, repair, func(ctx context.Context) error {
		for !s.acceptsWrite() {
			if err := lab.Sleep(ctx, 30*time.Millisecond); err != nil {
				return err
			}
		}
		return nil
	})
}

// timeBeside runs both to their ends, and returns how long await has taken.
func timeBeside(ctx context.Context, repair func() error, await func(context.Context) error) (seconds float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()

	began := time.Now()
	both, ctx := errgroup.WithContext(ctx)
	both.Go(repair)
	both.Go(func() error {
		err := await(ctx)
		seconds = since(began)
		return err
	})
	err = both.Wait()
	return seconds, err
}

// acceptsWrite connects anew, because the backoff of a gRPC client would be measured too.
func (s *stockSite) acceptsWrite() bool {
	client := http.Client{Timeout: 500 * time.Millisecond, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Post("http://"+s.addresses[0]+":2379/v3/kv/put", "application/json", strings.NewReader(`{"key":"cHJvYmU="}`))
	if err != nil {
		return false
	}
	_ = answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}
