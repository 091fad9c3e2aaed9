package found

import (
	"cmp"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Manager is what sets up an etcd and starts it. Its commands are for people. In them, {etcdctl} asks the server,
// {unit} is its unit, {data} its data directory, and {server} that directory of k3s or RKE2.
type Manager struct {
	Name    string
	Look    []lab.Advice // find out why the server does not run
	Start   []lab.Advice // start it; empty if it is tried again by itself
	Save    []lab.Advice // save a snapshot
	Restore []lab.Advice // restore a snapshot on all members
	Rejoin  []lab.Advice // let a member join again, with the data of the others; empty: by hand
	Renew   []lab.Advice // renew certificates
	Never   string       // what must not be done by hand
	// Adopt is what `up --adopt` can do. AdoptWhy is the reason if that is not everything.
	Adopt    Adoption
	AdoptWhy string

	// Marks are patterns for files. One of them shows that the product is on a host.
	Marks []string `json:"-"`
	// Is tells whether it has set up a server.
	Is func(r *Reader, s *Server) bool `json:"-"`
	// Clients lists the certificates that it has for clients of a server. It may be nil.
	Clients func(s *Server) []survey.ClientFiles `json:"-"`
}

// Adoption says what etcdrill can do to an etcd that it has not set up.
type Adoption string

// The adoptions.
const (
	AdoptAll     Adoption = "all"
	AdoptNothing Adoption = "nothing"
)

// Names of managers that other packages ask for.
const (
	Kubeadm   = "kubeadm"
	K3s       = "k3s"
	RKE2      = "RKE2"
	OpenShift = "OpenShift"
	Unit      = "systemd"
	Container = "a container"
	Unknown   = "unknown"
)

// BesideCert returns files in the directory of the server's certificate.
func (s *Server) BesideCert(cert, key string) survey.ClientFiles {
	dir := path.Dir(s.HostPath(s.Settings.Cert))
	return survey.ClientFiles{Cert: path.Join(dir, cert), Key: path.Join(dir, key)}
}

// PeerFiles returns the certificate that the server shows to its peers.
func PeerFiles(s *Server) []survey.ClientFiles {
	return []survey.ClientFiles{{Cert: s.HostPath(s.Settings.All["peer-transport-security/cert-file"]),
		Key: s.HostPath(s.Settings.All["peer-transport-security/key-file"])}}
}

// Fill puts the names of a server, quoted for a shell, into commands of its manager.
func (s *Server) Fill(commands []lab.Advice) []lab.Advice {
	quote := func(text string) string { return lab.Quote([]string{text}) }
	server := "DATA-DIR/server"
	if dir, ok := strings.CutSuffix(s.DataDir, "/server/db/etcd"); ok {
		server = quote(dir + "/server")
	}
	names := strings.NewReplacer("{etcdctl}", s.Etcdctl(), "{unit}", quote(s.Unit), "{server}", server,
		"{data}", quote(cmp.Or(s.DataDir, "DATA-DIR")), "{name}", quote(s.NameOrPlaceholder()), "{peer}", quote(s.PeerURLOrPlaceholder()),
		// supervisor.AdviseRestore knows these.
		"{peers}", "NAME=URL,...", "{all}", "all servers", "{first}", "one server", "{others}", "the others", "{address}", "RESTORED-SERVER")
	return lab.FillAdvice(commands, names)
}

// NameOrPlaceholder is the member's name in an advised command.
func (s *Server) NameOrPlaceholder() string { return cmp.Or(s.Settings.Name, "NAME") }

// PeerURLOrPlaceholder is its peer URL in an advised command.
func (s *Server) PeerURLOrPlaceholder() string {
	return cmp.Or(s.Settings.AdvertisedPeerURLs()[0], "URL")
}

// HostedServer is a server with the name of its host.
type HostedServer struct {
	Host string
	*Server
}
