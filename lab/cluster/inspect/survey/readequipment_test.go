package survey

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// equippedMember is a stopped member with TLS whose files are in a directory of this machine.
type equippedMember struct {
	lab.Service
	t     *testing.T
	dir   string
	ca    *pki.PKI
	setup Setup
	given []string // with --ca-key
}

func (m *equippedMember) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{}, nil
}
func (m *equippedMember) Log(context.Context, int) ([]byte, error)    { return nil, nil }
func (m *equippedMember) Inspector() Inspector                        { return m }
func (m *equippedMember) DescribeSetup() Setup                        { return m.setup }
func (m *equippedMember) ReadBinary(context.Context, lab.Host) Binary { return Binary{} }
func (m *equippedMember) FindObstacle(context.Context, lab.Host, cause.Cause) Obstacle {
	return Obstacle{}
}

func (m *equippedMember) path(name string) string { return filepath.Join(m.dir, name) }

func (m *equippedMember) write(name string, data []byte) {
	testenv.Must(m.t, os.WriteFile(m.path(name), data, 0o600))
}

func (m *equippedMember) remove(names ...string) {
	for _, name := range names {
		testenv.Must(m.t, os.Remove(m.path(name)))
	}
}

func (m *equippedMember) sign(by *pki.PKI, change func(*pki.Request)) pki.Pair {
	request := pki.Request{Name: "m1", Names: []string{"127.0.0.1"}, Client: true, Server: true, Until: time.Now().Add(time.Hour)}
	change(&request)
	pair, err := by.Sign(request)
	testenv.Must(m.t, err)
	return pair
}

func (m *equippedMember) install(pair pki.Pair) {
	m.write("m.crt", pair.Cert)
	m.write("m.key", pair.Key)
}

// makeNew turns it into a spare host.
func (m *equippedMember) makeNew() {
	m.remove("m.crt", "m.key")
	pairs := []settings.IssuedPair{{Cert: m.path("m.crt"), Key: m.path("m.key"), Issuer: m.path("ca.crt")}}
	m.setup.New = &NewSetup{Pairs: pairs, Members: []lab.Host{testenv.Host{}}}
}

func (m *equippedMember) giveKeyOf(ca *pki.PKI) {
	pair, err := ca.Pair()
	testenv.Must(m.t, err)
	m.write("given", pair.Key)
	m.given = []string{m.path("given")}
}

func (m *equippedMember) listLacks(d Demand) Lacks {
	node := &lab.Node{Name: "m1", Host: testenv.Host{Home: m.dir}}
	node.Etcd = lab.Etcd{Service: m, DataDir: m.path("data"), PeerURL: "https://127.0.0.1:2380", Started: map[string]string{}}
	spec := lab.Spec{Adopt: &lab.Adopt{CAKeys: m.given}}
	reader := Glance(&lab.Cluster{Spec: spec, Nodes: []*lab.Node{node}}, nil)
	r := reader.Records[0]
	testenv.Must(m.t, reader.Read(m.t.Context(), Supplies, r))
	trusted, err := pki.ParseCertificate(m.ca.CA())
	testenv.Must(m.t, err)
	peer := &Record{Name: "m2"}
	peer.Equipment.PeerCAs = append(peer.Equipment.PeerCAs, trusted)
	d.Peers = Records{peer}
	return r.ListLacks(d)
}

func TestLacksAreFoundOnAHost(t *testing.T) {
	ca, err := pki.New(24 * time.Hour)
	testenv.Must(t, err)
	foreign, err := pki.NewNamed("foreign", time.Hour)
	testenv.Must(t, err)
	usual := func(*pki.Request) {}
	expired := func(m *equippedMember) {
		m.install(m.sign(ca, func(r *pki.Request) { r.Until = time.Now().Add(-time.Minute) }))
	}

	for name, c := range map[string]struct {
		change     func(*equippedMember)
		demand     Demand
		want, says string
	}{
		"all is there":  {change: func(*equippedMember) {}, demand: Demand{Data: 1, Uploads: 1}},
		"too much data": {change: func(*equippedMember) {}, demand: Demand{Data: 1 << 60}, want: "space", says: "free space on m1"},
		"no files": {change: func(m *equippedMember) { m.remove("m.crt", "m.key", "ca.crt") },
			want: "certificate, certificate, certificate", says: "has no file"},
		"a script may make it": {change: func(m *equippedMember) { m.remove("m.key"); m.setup.HasScript = true }, want: "certificate?"},
		"an empty file": {change: func(m *equippedMember) { m.write("m.crt", nil) },
			want: "certificate", says: "no certificate in it"},
		"another key": {change: func(m *equippedMember) { m.write("m.key", m.sign(ca, usual).Key) },
			want: "certificate", says: "doesn't match its key"},
		"expired":           {change: expired, want: "certificate", says: "expired on"},
		"expired, no peers": {change: expired, demand: Demand{IsAlone: true}},
		"another name": {change: func(m *equippedMember) {
			m.install(m.sign(ca, func(r *pki.Request) { r.Names = []string{"192.0.2.9"} }))
		},
			want: "certificate", says: "is not valid for 127.0.0.1"},
		"only for servers": {change: func(m *equippedMember) { m.install(m.sign(ca, func(r *pki.Request) { r.Client = false })) },
			want: "certificate", says: "not accepted by m2"},
		"another CA": {change: func(m *equippedMember) { m.install(m.sign(foreign, usual)) },
			want: "certificate", says: "not accepted by m2"},

		"new, without a CA key":   {change: (*equippedMember).makeNew, want: "CA key", says: "m.crt (for 127.0.0.1) and "},
		"new, with the CA key":    {change: func(m *equippedMember) { m.makeNew(); m.giveKeyOf(ca) }},
		"new, with another key":   {change: func(m *equippedMember) { m.makeNew(); m.giveKeyOf(foreign) }, want: "CA key"},
		"new, with a certificate": {change: func(m *equippedMember) { m.makeNew(); m.install(m.sign(ca, usual)) }},
		"new, with a foreign one": {change: func(m *equippedMember) { m.makeNew(); m.install(m.sign(foreign, usual)) },
			want: "certificate", says: "not accepted by the members"},

		"a taken port": {want: "port", change: func(m *equippedMember) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			testenv.Must(m.t, err)
			m.t.Cleanup(func() { testenv.Must(m.t, listener.Close()) })
			m.setup.Settings["listen-peer-urls"] = "https://" + listener.Addr().String()
			m.setup.IsIsolated = false
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &equippedMember{t: t, dir: t.TempDir(), ca: ca}
			m.setup = Setup{IsIsolated: true, Settings: map[string]string{
				"listen-peer-urls":              "https://127.0.0.1:2380",
				peerSection + "cert-file":       m.path("m.crt"),
				peerSection + "key-file":        m.path("m.key"),
				peerSection + "trusted-ca-file": m.path("ca.crt"),
			}}
			m.write("ca.crt", ca.CA())
			m.install(m.sign(ca, usual))
			c.change(m)

			lacks := m.listLacks(c.demand)
			if describeLacks(lacks) != c.want {
				t.Fatalf("%+v, want %q", lacks, c.want)
			}
			if c.says != "" && !strings.Contains(lacks[0].What, c.says) {
				t.Errorf("%q, want %q in it", lacks[0].What, c.says)
			}
		})
	}
}

func TestOnlyAProgramIsAskedForItsVersion(t *testing.T) {
	dir := t.TempDir()
	started := filepath.Join(dir, "started")
	for name, c := range map[string]struct {
		content   string
		isCertain bool
	}{
		"missing":        {isCertain: true},
		"damaged":        {content: "\x00\x00\x00\x00", isCertain: true},
		"not executable": {content: "\x7fELF", isCertain: true},
		"script":         {content: "#!/bin/sh\ntouch " + started},
	} {
		file := filepath.Join(dir, name)
		mode := os.FileMode(0o700)
		if c.isCertain {
			mode = 0o600
		}
		if c.content != "" {
			testenv.Must(t, os.WriteFile(file, []byte(c.content), mode))
		}
		got := ReadBinary(t.Context(), testenv.Host{}, file, "")
		if (got.Defect != "") != c.isCertain || (got.Unknown != "") == c.isCertain {
			t.Errorf("%s: %+v", name, got)
		}
	}
	if _, err := os.Stat(started); err == nil {
		t.Error("the script was run")
	}
}

func TestDirectoriesShareOnlyTheirOwnFileSystem(t *testing.T) {
	parse := func(device, mountPoint string) Disk {
		return parseDisk("/d", device+" 100 60 40 60% "+mountPoint+"\n10 1\n2 0\n")
	}
	if got := parse("/dev/sda1", "/"); got.Free != 40<<10 || got.WALSize != 2<<10 || !got.LacksInodes {
		t.Errorf("got %+v", got)
	}
	if parse("/dev/sda1", "/").ID != parse("/dev/sda1", "/bound").ID || parse("tmpfs", "/a").ID == parse("tmpfs", "/b").ID {
		t.Error("a device is one file system wherever it is mounted, and each tmpfs is its own")
	}
	if got := parseDisk("/d", ""); got.Unknown == "" {
		t.Errorf("no output was taken for a full disk: %+v", got)
	}
}
