// Package existing opens a cluster on ssh hosts for the time of one command. Reading leaves the hosts untouched. For a
// change they get an agent, which is removed afterwards. Journals and backups stay on this machine.
package existing

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/linux"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// Options say where a cluster is, and how to talk to it.
type Options struct {
	// SSH has the inventory, unless Hosts is set.
	SSH ssh.Options
	// Hosts are as ssh takes them.
	Hosts []string
	// Access has the login, the client certificate and the unit of the members, as far as they are given.
	Access lab.Adopt
	// Named are hosts that the command names. Those without etcd can become members, also if they are not in
	// Ansible's group. With AnySpare, all hosts without etcd can.
	Named    []string
	AnySpare bool
}

// Site is the hosts of a cluster, with what this machine remembers of them.
type Site struct {
	options Options
	direct  lab.Direct
	driver  *ssh.Driver
	hosts   []lab.Host
	seen    []found.Host // nil until the hosts are read
	opened  map[string]*lab.Cluster
	lock    *os.File
	said    []string // warnings
}

// Find reads the inventory. It connects to nothing. The same hosts have the same directory.
func Find(o Options) (*Site, error) {
	root, err := lifecycle.FindRoot(o.SSH.Root)
	if err != nil {
		return nil, err
	}
	inv, text, err := o.readInventory()
	if err != nil {
		return nil, exit.Usagef("%s", err)
	}
	var places []string
	for _, c := range inv.Hosts {
		own := len(inv.Cluster) == 0 || slices.Contains(inv.Cluster, c.Name)
		if own {
			places = append(places, c.Login.Place())
		}
		if own || slices.Contains(o.Named, c.Name) {
			o.SSH.Only = append(o.SSH.Only, c.Name)
		}
	}
	slices.Sort(places)
	id := fmt.Sprintf("cluster-%.5x", sha256.Sum256([]byte(strings.Join(places, "\n"))))
	s := &Site{direct: lab.Direct{Dir: filepath.Join(root, "clusters", id), Inventory: o.SSH.Inventory}, opened: map[string]*lab.Cluster{}}
	if err := os.MkdirAll(s.direct.Dir, 0o700); err != nil {
		return nil, err
	}
	if text != nil {
		s.direct.Inventory = filepath.Join(s.direct.Dir, "hosts.yaml")
		if err := lifecycle.WriteFile(s.direct.Inventory, 0o600, bytes.NewReader(text)); err != nil {
			return nil, err
		}
	}
	o.SSH.Root, o.SSH.Inventory, o.SSH.Direct = filepath.Join(s.direct.Dir, "open"), s.direct.Inventory, &s.direct
	s.options, s.driver = o, ssh.New(o.SSH)
	hosts, err := s.driver.Hosts()
	s.hosts = linux.Hosts(hosts)
	return s, err
}

// readInventory also returns the text of one that it has made from Hosts.
func (o Options) readInventory() (inv *ssh.Inventory, text []byte, err error) {
	if len(o.Hosts) == 0 {
		inv, err = ssh.ReadInventory(o.SSH.Inventory)
		return inv, nil, err
	}
	if text, err = ssh.FormatInventory(o.Hosts); err == nil {
		inv, err = ssh.ParseInventory("hosts", text)
	}
	return inv, text, err
}

// Bare is the cluster with nothing but its hosts and its history. It is there whatever state etcd is in.
func (s *Site) Bare() *lab.Cluster {
	direct := s.direct
	c := &lab.Cluster{ID: filepath.Base(direct.Dir), Driver: ssh.Name, Dir: direct.Dir, Spec: lab.Spec{Adopt: &lab.Adopt{Direct: &direct}}}
	for _, h := range s.hosts {
		c.Nodes = append(c.Nodes, &lab.Node{Name: h.Name(), Host: h})
	}
	return c
}

// Remember tells the site what is on its hosts, so that it need not read them to tell members from others.
func (s *Site) Remember(seen []found.Host) { s.seen = seen }
