// Package apps runs the user's own programs during a drill: applications, probes and commands. They run on this
// machine, whichever driver has the lab.
//
// Each application has its own route into the lab: a loopback listener for each member and API server, behind
// which faults can cut it off alone.
//
//	application → listener → rules of its links → relay → member
//
// The relay ends TLS, because it has to see and change two things: it replaces the client URLs in member lists,
// so that an application that discovers members stays on its route, and it notes leases and watches, so that faults
// can aim at them. All else passes frame by frame, so pings and stream errors are those of the member.
//
// Each program is the child of a keeper, which is this executable called with [KeepWord]. The keeper ends the
// program and all that descends from it when etcdrill ends, even by SIGKILL.
package apps

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/process"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// Start is a lab.AppStarter. The running executable must begin with tools.Main; if it doesn't, use StartWith.
func Start(ctx context.Context, o lab.AppOptions) (lab.Apps, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return StartWith(exe)(ctx, o)
}

// StartWith returns a lab.AppStarter that uses an etcdrill binary as its keeper and as etcdctl.
func StartWith(binary string) lab.AppStarter {
	return func(ctx context.Context, o lab.AppOptions) (lab.Apps, error) {
		s := &set{AppOptions: o, binary: binary, apps: map[string]*app{}, probes: map[string]*probe{}, forker: process.NewForker()}
		s.ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
		if err := s.prepare(ctx); err != nil {
			return nil, errors.Join(err, s.Close())
		}
		return s, nil
	}
}

// set has the applications and probes of one run.
type set struct {
	lab.AppOptions
	binary  string
	forker  process.Forker
	ctx     context.Context // of probes and of what watches applications
	cancel  context.CancelFunc
	running sync.WaitGroup
	names   []string // of the drill's applications, sorted
	probes  map[string]*probe
	own     *app // the route of probes and commands, which no fault can name

	mu   sync.Mutex
	apps map[string]*app // with clients
}

func (s *set) prepare(ctx context.Context) (err error) {
	if len(s.Drill.ListCommands()) == 0 {
		return nil
	}
	s.names = slices.Sorted(maps.Keys(s.Drill.Apps))
	etcdctl := filepath.Join(s.toolsDir(), "etcdctl")
	if err := errors.Join(os.MkdirAll(s.toolsDir(), 0o700), os.RemoveAll(etcdctl), os.Symlink(s.binary, etcdctl)); err != nil {
		return err
	}

	if s.own, err = s.newApp("commands.own", lab.AppSpec{}); err != nil {
		return err
	}
	for _, name := range s.names {
		if s.apps[name], err = s.newApp(name, s.Drill.Apps[name]); err != nil {
			delete(s.apps, name)
			return fmt.Errorf("%s: %w", name, err)
		}
	}

	users := slices.DeleteFunc(slices.Clone(s.names), func(name string) bool { return !s.apps[name].spec.Login })
	if err := s.enableLogins(ctx, users); err != nil {
		return err
	}
	for _, name := range s.names { // all have their ports now, which placeholders may name
		if err := s.apps[name].prepare(); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		s.running.Go(func() { s.apps[name].watch(s.ctx) })
	}

	for name, spec := range s.Drill.Probes {
		s.probes[name] = s.newProbe(name, spec)
	}
	for _, p := range s.probes {
		for _, t := range p.targets {
			s.running.Go(func() { p.repeat(s.ctx, t) })
		}
	}
	return nil
}

// toolsDir has an etcdctl, for machines that have none.
func (s *set) toolsDir() string { return filepath.Join(s.Cluster.Dir, "apps", "tools.bin") }

func (s *set) find(name string) *app {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.apps[name]
}

func (s *set) Find(name string) *lab.App {
	a := s.find(name)
	if a == nil {
		return nil
	}
	out := &lab.App{Name: name, Links: a.route.network, Ends: a.route.ends, User: a.value("etcd.user"), Traffic: a}
	if a.service != nil {
		out.Service = a.service
	}
	return out
}

func (s *set) listNames() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.apps))
}

func (s *set) Select(ctx context.Context, selector string) ([]string, error) {
	all := s.listNames()
	name, negated := strings.CutPrefix(selector, lab.SelectNot)
	switch {
	case len(all) == 0:
		return nil, nil
	case selector == lab.SelectApps:
		return all, nil
	case selector == lab.SelectServing:
		if member := s.find(all[0]).Usage().Serving; member != "" {
			return []string{member}, nil
		}
		return nil, fmt.Errorf("%s has not connected to any member", all[0])
	case s.probes[name] != nil:
		samples, err := s.Probe(ctx, name)
		var names []string
		for _, sample := range samples {
			if sample.Holds != negated {
				names = append(names, sample.Target)
			}
		}
		if err == nil && names == nil {
			err = fmt.Errorf("no application is %q now", selector)
		}
		return names, err
	}

	names := strings.Split(strings.ReplaceAll(selector, " ", ""), ",")
	if slices.ContainsFunc(names, func(name string) bool { return slices.Contains(all, name) }) {
		return names, nil
	}
	return nil, nil
}

func (s *set) Probe(ctx context.Context, name string) ([]lab.ProbeSample, error) {
	p := s.probes[name]
	if p == nil {
		return nil, fmt.Errorf("there is no probe %q", name)
	}
	samples := make([]lab.ProbeSample, len(p.targets))
	err := lab.Each(p.targets, func(i int, t target) (err error) {
		samples[i], err = p.try(ctx, t)
		return err
	})
	return samples, err
}

func (s *set) Run(ctx context.Context, argv []string) (lab.Output, error) {
	if s.own == nil {
		return lab.Output{}, errors.New("only a drill can run commands")
	}
	var printed head
	k, err := startKeeper(s.binary, launch{argv: s.own.fillAll(argv), env: s.own.environ(), dir: s.workDir(""), output: &printed})
	if err != nil {
		return lab.Output{}, err
	}

	select {
	case <-k.exited:
	case <-ctx.Done():
		err = ctx.Err()
	}

	k.close()
	out := lab.Output{Stdout: s.redact(printed.text)}
	if err == nil && k.ending.Code != 0 {
		err = &lab.ExitError{Host: "this machine", Argv: argv, Code: k.ending.Code, Output: out}
	}
	return out, err
}

func (s *set) Connect(name string, plain bool) (map[string]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.apps[name] == nil {
		if err := drill.CheckAppName(name, s.Cluster.Names()); err != nil {
			return nil, err
		}
		a, err := s.newApp(name, lab.AppSpec{Plain: plain})
		if err != nil {
			return nil, err
		}
		s.apps[name] = a
	}
	return s.apps[name].variables(), nil
}

// workDir is a directory that the drill names, or else that of its file.
func (s *set) workDir(dir string) string {
	if filepath.IsAbs(dir) {
		return dir
	}
	return filepath.Join(filepath.Dir(s.Drill.File), dir)
}

// redact removes the passwords of the run from what a program has printed.
func (s *set) redact(text []byte) []byte {
	for _, name := range s.names {
		if a := s.find(name); a != nil && a.value("etcd.password") != "" {
			text = bytes.ReplaceAll(text, []byte(a.value("etcd.password")), []byte("[redacted]"))
		}
	}
	return s.Journal.HideSecrets(text)
}

// now is the time on the clock of the run's record.
func (s *set) now() float64 { return time.Since(s.Journal.Start()).Seconds() }

func (s *set) Close() error {
	s.cancel()
	s.running.Wait()
	err := lab.Each(s.listNames(), func(_ int, name string) error { return s.find(name).close() })
	for _, p := range s.probes {
		err = errors.Join(err, p.broken())
	}
	if s.own != nil {
		err = errors.Join(err, s.own.close())
	}
	close(s.forker)
	return err
}

// head keeps the beginning of what is written to it.
type head struct {
	text  []byte
	isCut bool
}

const maxAnswer = 1 << 20

func (h *head) Write(p []byte) (int, error) {
	room := maxAnswer - len(h.text)
	h.text = append(h.text, p[:min(len(p), room)]...)
	h.isCut = h.isCut || len(p) > room
	return len(p), nil
}
