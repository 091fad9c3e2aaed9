package linux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// readHosts finds out what there is on the hosts of a cluster that exists, also while its etcd is down, and
// asks its members that run. The last hosts are spare ones. It changes nothing.
func (r *Record) readHosts(ctx context.Context, hosts []lab.Host, known []found.Host, unit string) error {
	ways := hosts[:len(hosts)-r.Spec.Spares]
	seen := make([]found.Host, len(ways))
	err := lab.Each(hosts, func(i int, h lab.Host) error {
		if i >= len(ways) {
			return r.Nodes[i].readSpare(ctx, h, unit)
		}
		if at := slices.IndexFunc(known, func(o found.Host) bool { return o.Name == h.Name() }); at >= 0 {
			seen[i] = known[at]
		} else {
			seen[i] = supervisors.Read(ctx, h, unit)
		}
		return nil
	})
	if err != nil {
		return err
	}
	found.FindUses(seen)
	if r.Spec.IsDirect() {
		found.KeepUnit(seen, r.Spec.Adopt.Direct.Unit)
	}
	if err := r.keepServers(seen, unit); err != nil {
		return err
	}
	if slices.ContainsFunc(seen, func(h found.Host) bool { return !h.Asked }) {
		login, err := r.readLogin()
		if err != nil {
			return err
		}
		found.Ask(ctx, seen, ways, login) // no etcd but that of the cluster
	}
	r.seen = seen
	for i := range seen {
		if n := seen[i].Slower(); n > max(1, r.Spec.Slower) {
			r.Spec.Slower = n
		}
	}
	return lab.Each(ways, func(i int, h lab.Host) error { return r.Nodes[i].readNode(ctx, h, seen[i], unit) })
}

// keepServers leaves one server on each host, or says why it can't choose.
func (r *Record) keepServers(seen []found.Host, unit string) error {
	named := r.Spec.IsAdopted() && r.Spec.Adopt.Unit != "etcd" // which is the default
	var errs []error
	for i := range seen {
		var err error
		if !named {
			err = checkChoice(r.Nodes[i].Name, seen[i], unit)
		}
		if err == nil {
			err = r.Nodes[i].keepServer(&seen[i], unit)
		}
		if refused := (*unadoptable)(nil); errors.As(err, &refused) {
			if r.Spec.IsDirect() && len(seen[i].Servers) > 0 {
				continue // each command asks the restriction of the member
			}
			return err // the other hosts are like this one
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// keepServer drops all servers of a host that are not the cluster's.
func (n *Node) keepServer(seen *found.Host, unit string) error {
	if seen.Problem != "" {
		return fmt.Errorf("%s can't be read: %s. To continue without this host, leave it out of the host list. Its member then counts as lost", n.Name, seen.Problem)
	}
	s, err := chooseServer(n.Name, *seen, unit)
	if seen.Servers = nil; s != nil {
		seen.Servers = []*found.Server{s}
	}
	return err
}

// readNode takes from a host what is the lab's concern: the etcd of the cluster, and what kubeadm has set up.
func (n *Node) readNode(ctx context.Context, h lab.Host, seen found.Host, unit string) error {
	n.Units, n.addresses = map[string]string{}, seen.Addresses
	if p := seen.Product; p != nil && p.Name == found.Kubeadm {
		n.Units, n.KubeName = maps.Clone(seen.Units), cmp.Or(seen.KubeName, seen.NodeName)
		delete(n.Units, lab.ProgramEtcd)
		if seen.API != nil {
			n.API = seen.API.Port
		}
	}
	var err error
	if len(seen.Servers) == 0 {
		if n.Found, err = readStopped(ctx, h); n.Found != nil {
			n.Units[lab.ProgramEtcd] = ""
		} else if err == nil && len(n.Units) == 0 {
			err = noUnit(n.Name, unit)
		}
		return err
	}
	n.Found, n.Units[lab.ProgramEtcd], err = newFound(n.Name, seen.Servers[0])
	return err
}

// checkChoice refuses to guess if the unit belongs to an application, and Kubernetes uses another etcd here.
func checkChoice(node string, h found.Host, unit string) error {
	for _, s := range h.Servers {
		if s.Unit != unit || s.PID == 0 || s.Use != found.UseOther {
			continue
		}
		for _, main := range h.Servers {
			if main.Use == found.UseKubernetes {
				return fmt.Errorf("%s has two clusters: %s belongs to an application, and Kubernetes has its own etcd: choose one with `unit`: %s or %s", node, unit, unit, cmp.Or(main.Unit, "kubelet.service"))
			}
		}
	}
	return nil
}

// chooseServer finds the etcd of the cluster among those of a host: that of the unit, else that of Kubernetes, else the only
// one, if no unit could name it. It returns nil if there is none. One that etcdrill can't restart comes with an *unadoptable.
func chooseServer(node string, h found.Host, unit string) (*found.Server, error) {
	s, others := sortServers(h, unit)
	switch {
	case s != nil && s.WhyNotAdopted() != "":
		return s, &unadoptable{node, s}
	case s != nil || len(others) == 0 || len(h.Units) > 0:
		return s, nil
	}

	other := others[0]
	service := other.Supervision.Service
	isAlone := len(others) == 1
	switch {
	case other.WhyNotAdopted() != "" && isAlone:
		return other, fmt.Errorf("%w\n%w", noUnit(node, unit), &unadoptable{node, other})
	case service == "":
		return nil, fmt.Errorf("%w. It has several etcds. `etcdrill status --endpoints URL` reaches one without a unit", noUnit(node, unit))
	case service == other.Unit:
		return nil, fmt.Errorf("%w. There is %s", noUnit(node, unit), service)
	case isAlone:
		return other, nil
	}
	return nil, fmt.Errorf("%s has another etcd besides %s. Name the container or unit that you mean with `unit`", node, other.By())
}

// sortServers finds the etcd of the unit or of Kubernetes, and those that could be meant without one.
func sortServers(h found.Host, unit string) (meant *found.Server, others []*found.Server) {
	var named, ofKubernetes *found.Server
	for _, s := range h.Servers {
		switch {
		case s.Unit == unit:
			named = s
		case s.Use == found.UseKubernetes, s.Manifest != "" && s.Use == "":
			ofKubernetes = cmp.Or(ofKubernetes, s)
		case !strings.HasPrefix(s.Unit, "etcdrill-"):
			others = append(others, s)
		}
	}
	if named != nil && (named.PID != 0 || named.Starting) {
		return named, others
	}
	isUnused := named != nil && !named.Wanted && named.Data == survey.Missing // a package has brought it
	if isUnused && len(others) == 1 && others[0].Supervision.Service == "" {
		return ofKubernetes, others
	}
	return cmp.Or(ofKubernetes, named), others
}

// FindServer is the etcd that an adoption with this unit would be about, also if it would be refused. It may be nil.
func FindServer(h found.Host, unit string) *found.Server {
	s, _ := chooseServer(h.Name, h, unit)
	return s
}

func noUnit(node, unit string) error {
	return fmt.Errorf("%s: there is no unit %s: name the member's unit with `unit`", node, unit)
}

// unadoptable says that an etcd belongs to a program with which etcdrill would be at odds.
type unadoptable struct {
	node   string
	server *found.Server
}

func (u *unadoptable) Error() string { return u.node + ": " + u.server.Restriction().Why }

// newFound takes over how an etcd is started, and returns its unit too.
func newFound(node string, s *found.Server) (*Found, string, error) {
	if s.Problem != "" {
		return nil, "", fmt.Errorf("%s: its etcd settings are unknown: %s", node, s.Problem)
	}
	for _, key := range []string{"name", "data-dir", "listen-client-urls", "listen-peer-urls", "initial-advertise-peer-urls"} {
		if slices.Contains(s.Unknown, key) {
			return nil, "", fmt.Errorf("%s: its etcd setting %s is unknown (%s)", node, key, s.Source)
		}
	}
	member, unit, err := supervisors.Adopt(s)
	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", node, err)
	}
	f := &Found{Member: member, server: s}
	// Operations write these settings back, and this one matters only for the next start.
	if force := s.Next().Settings.All[settings.ForceNewCluster]; force != "" {
		f.All[settings.ForceNewCluster] = force
	} else {
		delete(f.All, settings.ForceNewCluster)
	}
	if files := s.Answer.Client; files.Cert != "" {
		f.Cert, f.Key = files.Cert, files.Key
	} else if files := s.ClientFiles(); len(files) > 0 && f.Cert != "" && s.Answer.Refusal != "" {
		f.Cert, f.Key = files[0].Cert, files[0].Key
	}
	if f.CA == "" { // then it is the only one to trust
		f.CA = s.HostPath(s.Settings.Cert)
	}
	if urls := settings.FindReachableURLs(f.ClientURLs, ""); len(urls) > 0 {
		f.LocalURL = cmp.Or(s.Answer.URL, urls[0])
	}
	return f, unit, nil
}
