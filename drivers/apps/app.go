package apps

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// app is an application, or a client that somebody else runs.
type app struct {
	*traffic
	set     *set
	name    string
	spec    lab.AppSpec
	dir     string
	owner   *user.User        // nil: the user of this process
	values  map[string]string // of placeholders
	route   *route
	claim   net.Listener // of its ports
	service *service     // nil for a client

	mu       sync.Mutex
	bypassed error // the first sign that a fault has missed it
}

func (s *set) newApp(name string, spec lab.AppSpec) (_ *app, err error) {
	a := &app{set: s, name: name, spec: spec, dir: filepath.Join(s.Cluster.Dir, "apps", name), traffic: newTraffic(name, s.Journal)}
	defer func() {
		if err != nil {
			err = errors.Join(err, a.close())
		}
	}()

	if spec.User != "" && os.Geteuid() == 0 {
		if a.owner, err = user.Lookup(spec.User); err != nil {
			return nil, err
		}
		a.dir, err = os.MkdirTemp("", "etcdrill-"+name+"-") // other users can't enter the lab's directory
	} else {
		err = os.MkdirAll(a.dir, 0o700)
	}

	if err != nil {
		return nil, err
	}
	a.values = map[string]string{"app.name": name, "app.dir": a.dir}
	if a.route, err = openRoute(a); err != nil {
		return nil, err
	}

	if len(spec.Command) == 0 {
		return a, nil
	}
	var port int
	if a.claim, port, err = claimPorts(); err != nil {
		return nil, err
	}

	a.values["app.port"] = strconv.Itoa(port)
	a.values["app.port2"] = strconv.Itoa(port + 1)
	a.service = &service{app: a}
	return a, a.giveAway(a.dir)
}

// claimPorts finds two free ports. They belong to whoever listens on the port before them, and lie below those of
// labs and of outgoing connections, so that an application finds them free again after a crash.
func claimPorts() (claim net.Listener, port int, err error) {
	listen := func(port int) (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port)) }
	isFree := func(port int) bool {
		l, err := listen(port)
		return err == nil && l.Close() == nil
	}
	for range 100 {
		first := 12000 + 4*rand.IntN(2000)
		if claim, err = listen(first); err != nil {
			continue
		}
		if isFree(first+1) && isFree(first+2) {
			return claim, first + 1, nil
		}
		_ = claim.Close()
	}
	return nil, 0, errors.New("found no free ports between 12000 and 19999")
}

// giveAway makes a file the application's, if that runs as another user.
func (a *app) giveAway(file string) error {
	if a.owner == nil {
		return nil
	}
	uid, uerr := strconv.Atoi(a.owner.Uid)
	gid, gerr := strconv.Atoi(a.owner.Gid)
	if err := errors.Join(uerr, gerr); err != nil {
		return err
	}
	return os.Lchown(file, uid, gid)
}

// writeFile writes a file that only the application can read, and returns its path.
func (a *app) writeFile(name string, data []byte) (string, error) {
	file := filepath.Join(a.dir, name)
	if err := lab.ReplaceFile(file, 0o600, bytes.NewReader(data), false); err != nil {
		return "", err
	}
	return file, a.giveAway(file)
}

// prepare writes the files that the drill has for the application.
func (a *app) prepare() error {
	for name, text := range a.spec.Files {
		if _, err := a.writeFile(name, []byte(a.fill(text, a))); err != nil {
			return err
		}
	}
	return nil
}

// value is that of a placeholder. A client may get its login at any time.
func (a *app) value(name string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.values[name]
}

// fill fills placeholders. Those that begin with "app." are about subject.
func (a *app) fill(text string, subject *app) string {
	return lab.FillPlaceholders(text, func(name string) string {
		of, key, _ := strings.Cut(name, ".")
		if of == "app" {
			return subject.value(name)
		}
		if other := a.set.find(of); other != nil {
			return other.value("app." + key)
		}
		return a.value(name)
	})
}

func (a *app) fillAll(texts []string) []string { return a.fillFor(texts, a) }

func (a *app) fillFor(texts []string, subject *app) []string {
	out := make([]string, len(texts))
	for i, text := range texts {
		out[i] = a.fill(text, subject)
	}
	return out
}

// variables lead etcd clients and Kubernetes clients to the application's route.
func (a *app) variables() map[string]string {
	out := map[string]string{}
	for variable, name := range map[string]string{"ETCDCTL_ENDPOINTS": "etcd.endpoints", "ETCDCTL_CACERT": "etcd.ca",
		"ETCDCTL_CERT": "etcd.cert",
		"ETCDCTL_KEY":  "etcd.key", "ETCDCTL_USER": "etcd.user", "ETCDCTL_PASSWORD": "etcd.password", "KUBECONFIG": "kube.config"} {
		if value := a.value(name); value != "" {
			out[variable] = value
		}
	}
	return out
}

// Isolate removes from an environment what could lead a program to another cluster. KUBECONFIG becomes an empty
// file, because clients would read ~/.kube/config without it.
func Isolate(env []string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(v string) bool {
		return slices.ContainsFunc([]string{"ETCDCTL_", "ETCD_", "KUBECONFIG=", "KUBERNETES_SERVICE_", "KUBERNETES_MASTER="},
			func(prefix string) bool {
				return strings.HasPrefix(v, prefix)
			})
	})
	return append(env, "KUBECONFIG="+os.DevNull)
}

// environ is the whole environment of the application. Of two entries with one name, os/exec uses the last.
func (a *app) environ() []string {
	env := append(Isolate(os.Environ()), "PATH="+os.Getenv("PATH")+string(os.PathListSeparator)+a.set.toolsDir())
	if a.owner != nil {
		env = append(env, "HOME="+a.dir, "USER="+a.owner.Username, "LOGNAME="+a.owner.Username)
	}
	env = append(env, dirVariable+"="+a.dir)
	if a.service != nil && os.Getenv("COMPOSE_PROJECT_NAME") == "" { // so that instances and parallel runs don't share containers
		env = append(env, fmt.Sprintf("COMPOSE_PROJECT_NAME=%s%x", ownProject, etcd.Sum([]byte(a.dir))))
	}

	own := a.variables()
	for name, value := range a.spec.Env {
		own[name] = a.fill(value, a)
	}

	for _, name := range slices.Sorted(maps.Keys(own)) {
		env = append(env, name+"="+own[name])
	}
	return env
}

func (a *app) FindBypass() error {
	if a.service == nil {
		return nil // close tells whether it has used its route
	}
	pids, err := a.service.listProcesses()
	var peers []string
	if err == nil {
		peers, err = listPeers(pids)
	}

	if err != nil {
		return fmt.Errorf("can't tell whether %s bypasses its own endpoints: %w", a.name, err)
	}
	routes := map[string]string{}
	maps.Copy(routes, a.route.direct)
	for _, name := range a.set.names {
		if name != a.name {
			maps.Copy(routes, a.set.find(name).route.listens)
		}
	}

	for _, peer := range peers {
		if node := routes[peer]; node != "" {
			return fmt.Errorf("%s bypasses its own endpoints: it is connected to %s at %s, where a fault can't reach its traffic. "+
				"Give it only ${etcd.endpoints} or ${kube.config}", a.name, node, peer)
		}
	}
	return nil
}

// watch looks for a bypass as long as a fault is on the application's links, and records the end of its log.
func (a *app) watch(ctx context.Context) {
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	var last []byte
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
		check := a.service.checkQuiet
		if rules, _ := a.route.network.Rules(ctx); len(rules) > 0 {
			check = a.FindBypass
		}
		err := check()
		a.mu.Lock()
		a.bypassed = cmp.Or(a.bypassed, err)
		a.mu.Unlock()

		if n%8 == 0 || ctx.Err() != nil {
			if log, _ := a.service.Log(ctx, 3000); !bytes.Equal(log, last) {
				last = log
				a.set.Journal.Add(lab.Event{Kind: lab.EventAppLog, Host: a.name, Output: string(log)})
			}
		}
		if ctx.Err() != nil {
			return
		}
	}
}

func (a *app) logFile() string { return filepath.Join(a.set.Cluster.Dir, "apps", a.name+".log") }

// close ends the application, saves its log, and returns why its faults prove nothing.
func (a *app) close() error {
	a.mu.Lock()
	errs := []error{a.bypassed}
	a.mu.Unlock()
	if a.service != nil {
		a.service.close()
		if log, err := a.service.Log(context.Background(), 4<<20); err == nil && len(log) > 0 {
			errs = append(errs, os.MkdirAll(a.set.Logs, 0o755), os.WriteFile(filepath.Join(a.set.Logs, a.name+".log"), log, 0o600))
		}
	}

	if a.route != nil {
		a.route.close()
		if a.service == nil && a.route.network.hadRules.Load() && a.Usage().Connections == 0 {
			errs = append(errs, fmt.Errorf("a fault was aimed at the client %s, but nothing has ever connected through its endpoints", a.name))
		}
	}

	if a.claim != nil {
		errs = append(errs, a.claim.Close())
	}
	if a.owner != nil {
		errs = append(errs, os.RemoveAll(a.dir))
	}
	return errors.Join(errs...)
}
