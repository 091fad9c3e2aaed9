package linux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/drivers/internal/process"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
	"github.com/etcdrill/etcdrill/lab/pki"
)

// Found is an etcd that was there already: how it was started, and what its cluster
// says of it.
type Found struct {
	settings.Start
	// Spare: it was no member when the cluster was adopted. It may become one.
	Spare   bool   `json:"spare,omitempty"`
	Binary  string `json:"binary"`
	User    string `json:"user,omitempty"`    // that it runs as; empty for root
	Enabled bool   `json:"enabled"`           // its unit starts when the host boots
	PID     int    `json:"pid"`               // when it was adopted
	Stopped bool   `json:"stopped,omitempty"` // it did not run when it was adopted
	Parked  bool   `json:"parked,omitempty"`  // its manifest was kube.ParkedManifest
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Version string `json:"version"`

	// WALDir is on the host. It is empty if the WAL is in the data directory.
	WALDir string `json:"walDir,omitempty"`
	// Contained says that it runs in a container, which its unit makes. Without a unit, Container is its name in Docker.
	Contained bool     `json:"contained,omitempty"`
	Container string   `json:"container,omitempty"`
	Files     []string `json:"files,omitempty"` // see lab.Etcd

	Network *found.ContainerNetwork `json:"network,omitempty"`

	ClientURL string `json:"clientURL"` // of the member list
	LocalURL  string `json:"localURL"`  // the first at which it answers on its host
	PeerURL   string `json:"peerURL"`   // of the member list
	Listens   []int  `json:"listens"`   // ports at which others reach it
	Clients   []int  `json:"clients"`   // those for clients

	Address string `json:"address,omitempty"` // see lab.Etcd
	Routed  bool   `json:"routed,omitempty"`  // the others reach it through NAT

	server  *found.Server     // while it is adopted
	install map[string][]byte // see lab.NewHost
}

// readUnitProperties asks systemd of a host for a unit.
func readUnitProperties(ctx context.Context, h lab.Host, unit string) (map[string]string, error) {
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Env: []string{inUTC}, Argv: []string{"systemctl", "show", unit, "-p", "LoadState,ActiveState,UnitFileState,Restart," + processProperties}})
	if err != nil {
		return nil, err
	}
	return properties(string(out.Stdout)), nil
}

// copyClientFiles copies what clients need, where members speak TLS, into the
// lab's directory on this machine.
func (r *Record) copyClientFiles(ctx context.Context, hosts []lab.Host) error {
	var given lab.Adopt
	if r.Spec.IsAdopted() {
		given = *r.Spec.Adopt
	}
	secure := func(f *Found) bool {
		return slices.ContainsFunc(f.ClientURLs, func(u string) bool { return strings.HasPrefix(u, "https:") })
	}
	caKey := "ca"
	if r.Spec.IsDirect() {
		caKey = "cacert"
	}
	var client pki.Pair
	var trust [][]byte
	anyServes := slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.Found.serves() })
	for i, h := range hosts {
		f := r.Nodes[i].Found
		if f == nil || f.Spare {
			continue
		}
		if !secure(f) {
			f.CA, f.Cert, f.Key = "", "", ""
			continue
		}
		for _, x := range []struct {
			file  *string
			given string
			what  string
			data  func([]byte)
		}{
			{&f.CA, given.CA, caKey, func(b []byte) { trust = append(trust, b) }},
			{&f.Cert, given.Cert, "cert", func(b []byte) { client.Cert = b }},
			{&f.Key, given.Key, "key", func(b []byte) { client.Key = b }},
		} {
			if x.given != "" {
				*x.file = x.given
			}
			if *x.file == "" {
				return fmt.Errorf("%s: etcd uses TLS for clients, but its settings don't say which files a client needs: name the files on the hosts with `%s`, `cert` and `key` (%s is missing)", h.Name(), caKey, x.what)
			}
			data, err := lab.ReadFile(ctx, h, *x.file)
			if anyServes && !f.serves() && (err != nil || x.what != caKey) {
				continue // its files may be why it is down
			}
			if err != nil {
				return fmt.Errorf("%s: %s: %w", h.Name(), x.what, err)
			}
			x.data(data)
		}
	}
	r.Spec.TLS = "off"
	if len(trust) == 0 {
		return nil
	}
	r.Spec.TLS = "mutual"
	return pki.SaveFound(filepath.Join(r.Dir, "pki"), client, trust...)
}

// CopyAccess copies what clients of an adopted cluster need into the lab's directory on this machine,
// where another machine has adopted it.
func CopyAccess(ctx context.Context, r Record, hosts []lab.Host) error {
	err := error(nil)
	for i, n := range r.Nodes {
		if n.Found == nil || n.Found.Spare {
			continue
		}
		one := r
		one.Nodes = slices.Clone(r.Nodes[i : i+1])
		if err = one.copyClientFiles(ctx, hosts[i:i+1]); err == nil {
			break // one host is enough, and others may be lost
		}
	}
	if err != nil {
		return err
	}
	if err := r.saveLogin(); err != nil {
		return err
	}
	if r.Spec.Kube.ControlPlanes == 0 {
		return nil
	}
	for i, n := range r.Nodes {
		if _, there := n.Units[lab.ProgramAPIServer]; there {
			if err = provision.CopyAdmin(ctx, hosts[i], r.Dir, true); err == nil {
				break
			}
		}
	}
	if err != nil {
		return err
	}
	l, err := assemble(r, hosts)
	if err != nil {
		return err
	}
	return provision.WriteConfig(l.Cluster)
}

// saveLogin lets clients log in, if the adopted cluster asks for passwords.
func (r *Record) saveLogin() error {
	a := r.Spec.Adopt
	if a == nil || a.User == "" {
		return nil
	}
	password := a.Password
	if password == "" {
		var err error
		if password, err = lab.ReadPassword(a.PasswordFile); err != nil {
			return fmt.Errorf("password of %s: %w", a.User, err)
		}
	}
	return etcd.SaveLogin(r.Dir, etcd.Login{User: a.User, Password: password})
}

// setMember makes the etcd of a node the one that was found.
func (f *Found) setMember(m *lab.Node, addr string) {
	e := &m.Etcd
	e.WALDir = f.WALDir
	e.InContainer = f.Contained
	e.Container = f.Container
	if f.Contained {
		e.Restriction = lab.Restriction{NoReconfigure: true, NoRestore: f.Container == "",
			Why: "it runs in a container, whose settings etcdrill leaves as they are"}
	}
	e.ClientURL, e.LocalURL, e.PeerURL, e.HealthURL, e.DataDir, e.Config = f.ClientURL, f.LocalURL, f.PeerURL, f.LocalURL, f.DataDir, f.Config
	if near := settings.FindReachableURLs(f.MetricsURLs, addr); len(near) > 0 {
		e.HealthURL = near[0]
	}
	if near := settings.FindReachableURLs(f.PeerURLs, addr); f.Routed && len(near) > 0 { // NAT may not work from its own host
		e.PeerBind = near[0]
	}
}

// isChangeable tells whether the node's etcd was there before the lab and may get other settings.
func (r Record) isChangeable(n Node) bool { return n.Found != nil && !r.ReadOnly() }

// describe tells what was found on a node, for people.
func (n Node) describe() string {
	var programs []string
	for _, p := range lab.Programs {
		if unit, there := n.Units[p.Name]; there && p.Name != lab.ProgramEtcd {
			programs = append(programs, p.Name+map[bool]string{true: " (static Pod)"}[unit == ""])
		}
	}
	others := strings.Join(programs, ", ")
	f := n.Found
	if f == nil {
		return fmt.Sprintf("%s runs %s", n.Name, others)
	}
	unit := "unit " + n.Units[lab.ProgramEtcd]
	if n.Units[lab.ProgramEtcd] == "" {
		unit = "a static Pod"
	}
	if f.Container != "" {
		unit = "container " + f.Container
	}
	if others != "" {
		others = "; it also runs " + others
	}
	if f.Spare {
		return fmt.Sprintf("%s has no member. If it gets one, the member stays after etcdrill is done: clients %s, peers %s, data %s, %s%s", n.Name, f.ClientURL, f.PeerURL, f.DataDir, unit, others)
	}
	process := fmt.Sprintf("process %d", f.PID)
	if f.PID == 0 {
		process = "which is not running"
	}
	release := "etcd"
	if f.Version != "" {
		release += " " + f.Version
	}
	return fmt.Sprintf("%s is member %s %q of cluster %s, %s: clients %s, peers %s, data %s, %s, %s%s", n.Name, f.ID, f.Name, f.Cluster, release, f.ClientURL, f.PeerURL, f.DataDir, unit, process, others)
}

// readOnlyService is a program on a node that was adopted read-only.
type readOnlyService struct {
	host    lab.Host
	node    Node
	program string
}

var errReadOnly = errors.New("the cluster was adopted read-only. To allow changes: --confirm NAME")

func (p *readOnlyService) Start(context.Context) error          { return errReadOnly }
func (p *readOnlyService) Stop(context.Context) error           { return errReadOnly }
func (p *readOnlyService) Signal(context.Context, string) error { return errReadOnly }

func (p *readOnlyService) State(ctx context.Context) (st lab.ServiceState, err error) {
	if name := p.node.containerOf(p.program); name != "" {
		out, err := p.host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"docker", "inspect", "-f", "{{.State.Pid}}", name}})
		if err != nil {
			return st, err
		}
		if st.PID, err = strconv.Atoi(strings.TrimSpace(string(out.Stdout))); err != nil {
			return st, err
		}
		st.Running = st.PID != 0
	} else if p.node.isPod(p.program, true) {
		pods, err := found.FindPods(ctx, p.host)
		if err != nil {
			return st, err
		}
		st = lab.ServiceState{PID: pods[p.program], Running: pods[p.program] != 0, Restarts: "the kubelet"}
	} else {
		shown, err := readUnitProperties(ctx, p.host, p.node.Units[p.program])
		if err != nil {
			return st, err
		}
		if st, err = parseState(shown); err != nil {
			return st, err
		}
		if restart := shown["Restart"]; restart != "" && restart != "no" {
			st.Restarts = "systemd"
		}
	}
	if !st.Running {
		return st, nil
	}
	data, err := lab.ReadFile(ctx, p.host, fmt.Sprintf("/proc/%d/stat", st.PID))
	if errors.Is(err, fs.ErrNotExist) { // it has just ended
		return lab.ServiceState{Restarts: st.Restarts}, nil
	}
	if err != nil {
		return st, err
	}
	var letter byte
	if st.Started, letter, err = process.ParseStat(data); err != nil {
		return st, fmt.Errorf("%s: process %d: %w", p.host.Name(), st.PID, err)
	}
	st.Paused = letter == 'T'
	return st, nil
}

func (p *readOnlyService) Log(ctx context.Context, n int) ([]byte, error) {
	return readLog(ctx, p.host, p.node, p.program, true, n)
}

// readLog returns the last n bytes of what a program printed. pods is as for isPod.
func readLog(ctx context.Context, h lab.Host, node Node, program string, pods bool, n int) ([]byte, error) {
	if name := node.containerOf(program); name != "" {
		out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", `docker logs --tail "$2" "$1" 2>&1 | tail -c "$2"`, "sh", name, strconv.Itoa(n)}})
		return out.Stdout, err
	}
	unit, isPod := node.Units[program], node.isPod(program, pods)
	if program == lab.ProgramEtcd && node.isMovable() {
		now, err := readRunner(ctx, h, node.Dir)
		if err != nil {
			return nil, err
		}
		isPod, unit = isRunAsPod(now, unit), cmp.Or(unit, movedUnit)
	}
	if isPod {
		return kube.ReadPodLog(ctx, h, program, n)
	}
	if unit != "" {
		return etcd.ReadJournal(ctx, h, unit, n)
	}
	file := node.log(program)
	out, err := h.Run(ctx, lab.Cmd{Argv: []string{"tail", "-c", strconv.Itoa(n), file}})
	var exit *lab.ExitError
	if errors.As(err, &exit) {
		if _, gerr := h.Run(ctx, lab.Cmd{Argv: []string{"test", "-e", file}}); errors.As(gerr, &exit) && exit.Code == 1 {
			return nil, nil // never started
		}
	}
	return out.Stdout, err
}

func (f *Found) serves() bool { return f != nil && f.server != nil && f.server.Answer.Serves() }
