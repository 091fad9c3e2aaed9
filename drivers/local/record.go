package local

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"strconv"

	"github.com/etcdrill/etcdrill/drivers/internal/dns"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
)

// record is the record of a local lab: all that another process must know to use
// it.
type record struct {
	lifecycle.Record
	Nodes []node `json:"nodes"`
}

// node is a node of the lab, with the ports of its host.
type node struct {
	Name string `json:"name"`
	Addr string `json:"addr"`
	Ports
}

// toolEnv tells the etcd tools of a node which DNS server to ask.
func (r record) toolEnv(n node) []string {
	if !r.Spec.ByDNS() {
		return nil
	}
	return []string{dns.Env + "=" + loopback(n.DNS)}
}

// dir is the directory of a lab and what is where in it.
type dir string

func (d dir) join(elem ...string) string {
	return filepath.Join(append([]string{string(d)}, elem...)...)
}
func (d dir) host(name string) string          { return d.join("hosts", name) }
func (d dir) log(host, program string) string  { return d.join("hosts", host, program+".log") }
func (d dir) life(host, program string) string { return d.join("hosts", host, program+".process") }
func (d dir) binary() string                   { return d.join("bin", "etcdrill") }

// socketDir is where the supervisor's socket lies when the lab's own directory
// has too long a name for one.
func (d dir) socketDir() string {
	sum := sha256.Sum256([]byte(d))
	return filepath.Join("/tmp", "etcdrill-"+strconv.Itoa(os.Getuid())+"-"+hex.EncodeToString(sum[:8]))
}

// socket is the supervisor's socket. Kernels allow about a hundred bytes.
func (d dir) socket() string {
	if s := d.join("control"); len(s) <= 100 {
		return s
	}
	return filepath.Join(d.socketDir(), "control")
}

func readRecord(d dir) (r record, err error) {
	err = lifecycle.Read(string(d), &r)
	return r, err
}
