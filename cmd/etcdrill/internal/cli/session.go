package cli

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/secrets"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// LabEnv opens a lab for what is no step of a drill. It tells on standard error
// what it does and keeps that in the lab's directory, as steps do.
func (a *App) LabEnv(ctx context.Context, name string) (*lab.Env, func() error, error) {
	c, err := a.Cluster(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	h, done, err := a.OpenSession(c, AnySeed())
	if err != nil {
		return nil, nil, err
	}
	a.Interrupts.Set(Temporary)
	return h.NewEnv("hand" + h.OwnerSuffix), done, nil
}

// ActiveFaults names the faults of a lab that are to be healed, the last one first.
func ActiveFaults(c *lab.Cluster) ([]string, error) {
	pending, err := engine.OpenCleanupLog(c.Dir).Pending()
	var names []string
	for _, f := range pending {
		names = append(names, f.Name)
	}
	return names, err
}

// SessionFile has what single steps did, in the directory of their lab.
const SessionFile = "session.ndjson"

// OpenSession opens a lab for single steps. What they do is told on standard error
// and kept in the lab's directory.
func (a *App) OpenSession(c *lab.Cluster, seed uint64) (*engine.Session, func() error, error) {
	f, err := os.OpenFile(filepath.Join(c.HistoryDir(), SessionFile), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, nil, err
	}
	j := lab.NewJournal(f, time.Now(), a.Tell)
	j.KeepOut(&secrets.Set{})
	if login, _ := etcd.ReadLogin(c); login != nil { // The steps that need it report an error.
		j.AddSecret(login.Password)
	}
	return &engine.Session{Cluster: c, Parts: a.Parts, Journal: j, Cleanups: engine.OpenCleanupLog(c.Dir), Seed: seed,
		OwnerSuffix: time.Now().UTC().Format("-150405.000")}, j.Close, nil
}
