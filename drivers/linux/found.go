package linux

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
)

// Found is an etcd that was there already: how it was started, and what its cluster
// says of it.
type Found struct {
	supervisor.Member
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Version string `json:"version"`

	ClientURL string `json:"clientURL"` // of the member list
	LocalURL  string `json:"localURL"`  // the first at which it answers on its host
	PeerURL   string `json:"peerURL"`   // of the member list
	Listens   []int  `json:"listens"`   // ports at which others reach it
	Clients   []int  `json:"clients"`   // those for clients

	Address string `json:"address,omitempty"` // see lab.Etcd
	Routed  bool   `json:"routed,omitempty"`  // the others reach it through NAT

	// Remark says why a spare host doesn't get the unit and the paths of its peers.
	Remark string `json:"remark,omitempty"`

	layout  *peerLayout       // of a spare host, while it is adopted
	server  *found.Server     // while it is adopted
	install map[string][]byte // see lab.NewHost
}

// UnmarshalJSON also reads the records of older versions.
func (f *Found) UnmarshalJSON(data []byte) error {
	type stored Found
	if err := json.Unmarshal(data, (*stored)(f)); err != nil {
		return err
	}
	supervisors.Migrate(&f.Member)
	return nil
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

// readLogin returns what the user has given to reach the cluster, with the password itself.
func (r *Record) readLogin() (login lab.Adopt, err error) {
	login = r.Spec.Target().Adopt
	if login.User == "" || login.Password != "" {
		return login, nil
	}
	login.Password, err = lab.ReadPassword(login.PasswordFile)
	if err != nil {
		return login, fmt.Errorf("password of %s: %w", login.User, err)
	}
	r.Spec.Adopt = &login // the file may be a pipe
	return login, nil
}

// saveLogin lets clients log in, if the adopted cluster asks for passwords.
func (r *Record) saveLogin() error {
	login, err := r.readLogin()
	if err != nil || login.User == "" {
		return err
	}
	return etcd.SaveLogin(r.Dir, etcd.Login{User: login.User, Password: login.Password})
}

// newEtcd has what is known of the member, wherever it runs. Until the member list is read, its URLs are those of its settings.
func (f *Found) newEtcd(c *lab.Cluster, addr string) lab.Etcd {
	e := lab.Etcd{
		ClientURL:      cmp.Or(f.ClientURL, f.advertised().ClientURLs[0]),
		PeerURL:        cmp.Or(f.PeerURL, f.advertised().PeerURLs[0]),
		LocalURL:       f.LocalURL,
		HealthURL:      f.LocalURL,
		HealthTLS:      c.TLS,
		Address:        f.Address,
		DataDir:        f.DataDir,
		WALDir:         f.WALDir,
		AsideDir:       f.Volume.AsideDir,
		Config:         f.Config,
		Files:          f.Files,
		Started:        f.All,
		InContainer:    f.Contained,
		Container:      f.Container,
		HasStartScript: f.Volume.HasScript,
		Restriction:    f.Restriction,
	}
	if f.server != nil && f.server.Answer.Refusal == etcd.NoAnswer {
		e.SilentAt = time.Now()
	}
	if near := settings.FindReachableURLs(f.MetricsURLs, addr); len(near) > 0 {
		e.HealthURL = near[0]
	}
	if near := settings.FindReachableURLs(f.PeerURLs, addr); f.Routed && len(near) > 0 { // NAT may not work from its own host
		e.PeerBind = near[0]
	}
	return e
}

// newService is for a member on a machine. usual is the service that any program has there.
func (l *linuxLab) newService(n Node, m *lab.Node, usual lab.Service) lab.Service {
	switch {
	case !l.record.ReadOnly():
		return supervisors.NewService(l.Cluster, m.Host, n.program(l.ID, lab.ProgramEtcd, true), usual)
	case l.Spec.IsDirect() && n.Found.server != nil: // A single command previews its change at once. A lab may be used much later.
		return previewService{usual, n.Found.server}
	case n.isInstalled() && !l.Spec.Target().Adopt.Empty:
		return plannedService{Service: usual, lab: l, node: n}
	}
	return usual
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
	member := n.program("", lab.ProgramEtcd, true)
	unit := supervisors.Of(member).Title(member)
	if others != "" {
		others = "; it also runs " + others
	}
	if f.Remark != "" {
		others += "; " + f.Remark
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
	program supervisor.Program
}

var errReadOnly = errors.New("the cluster was adopted read-only. To allow changes: --confirm NAME")

func (p *readOnlyService) Start(context.Context) error          { return errReadOnly }
func (p *readOnlyService) Stop(context.Context) error           { return errReadOnly }
func (p *readOnlyService) Signal(context.Context, string) error { return errReadOnly }

func (p *readOnlyService) State(ctx context.Context) (lab.ServiceState, error) {
	return supervisors.Of(p.program).State(ctx, p.host, p.program)
}

func (p *readOnlyService) Log(ctx context.Context, n int) ([]byte, error) {
	return readLog(ctx, p.host, p.program, n)
}

// previewService spares package nextstart a second look at the host.
type previewService struct {
	lab.Service
	server *found.Server
}

// Server returns a copy of what was found.
func (p previewService) Server() *found.Server { return new(*p.server) }

// hasOwnAddresses is only known while the member is being adopted.
func (f *Found) hasOwnAddresses() bool {
	return f != nil && f.server != nil && f.server.Supervision.OwnAddresses
}

func (f *Found) serves() bool { return f != nil && f.server != nil && f.server.Answer.Serves() }
