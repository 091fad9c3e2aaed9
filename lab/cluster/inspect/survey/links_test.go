package survey

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

// wiredHost has files, and a network in which each address leads to a server of the test or to an error.
type wiredHost struct {
	lab.Host
	files   map[string][]byte
	servers map[string]string
	errs    map[string]error
}

func (h wiredHost) Name() string { return "host" }
func (h wiredHost) Addr() string { return "192.0.2.9" }

func (h wiredHost) Get(_ context.Context, file string, w io.Writer) error {
	_, err := w.Write(h.files[file])
	return err
}

func (h wiredHost) Run(_ context.Context, c lab.Cmd) (lab.Output, error) {
	if c.Argv[0] == "getent" {
		return lab.Output{}, &lab.ExitError{Code: 2}
	}
	return lab.Output{}, nil
}

func (h wiredHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if err := h.errs[addr]; err != nil {
		return nil, err
	}
	if strings.Contains(addr, ".invalid") {
		return nil, &net.DNSError{IsNotFound: true}
	}
	if h.servers[addr] == "" {
		return nil, syscall.ECONNREFUSED
	}
	return new(net.Dialer).DialContext(ctx, "tcp", h.servers[addr])
}

// wiring says how the link from m1 to m2 differs from one that works with TLS.
type wiring struct {
	listed, cluster  string
	plain            bool
	advertised       string // by m2, if that is not its own URL
	atStranger       string // what the etcd at strangerPeer says to a stream in the name of m2
	errs, errsAtHome map[string]error
	client, server   pki.Pair
	trustedByClient  *pki.PKI
}

const (
	wiredPeer    = "192.0.2.2:2380"
	strangerPeer = "192.0.2.3:2380"
	wiredClient  = "192.0.2.2:2379"
)

func (w wiring) probe(t *testing.T, ca *pki.PKI) []Link {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		out.Header().Set("X-Etcd-Cluster-ID", w.cluster)
		switch {
		case r.URL.Path != "/raft/stream/message/b2":
		case r.Host == strangerPeer:
			http.Error(out, w.atStranger, http.StatusPreconditionFailed)
		default:
			http.Error(out, "error sender not found", http.StatusNotFound)
		}
	}))
	defer server.Close()
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	pair, err := tls.X509KeyPair(w.server.Cert, w.server.Key)
	if err != nil {
		t.Fatal(err)
	}
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool()}
	server.TLS.ClientCAs.AppendCertsFromPEM(ca.CA())
	url := "https://" + wiredPeer
	if w.plain {
		url = "http://" + wiredPeer
		server.Start()
	} else {
		server.StartTLS()
	}

	newPeer := func(name string, own pki.Pair, trusted *pki.PKI, errs map[string]error) Peer {
		at := server.Listener.Addr().String()
		host := wiredHost{errs: errs, servers: map[string]string{wiredPeer: at, strangerPeer: at},
			files: map[string][]byte{"/peer.crt": own.Cert, "/peer.key": own.Key, "/ca.crt": trusted.CA()}}
		return Peer{Name: name, Host: host, Record: &Record{Cluster: "c1"}, URLs: []string{w.listed}, Settings: map[string]string{
			peerSection + "cert-file": "/peer.crt", peerSection + "key-file": "/peer.key", peerSection + "trusted-ca-file": "/ca.crt",
			"listen-peer-urls": url, "initial-advertise-peer-urls": cmp.Or(w.advertised, url), "listen-client-urls": "http://" + wiredClient}}
	}
	from := newPeer("m1", w.client, w.trustedByClient, w.errs)
	to := newPeer("m2", w.server, ca, w.errsAtHome)
	to.Record.PID = 7
	to.Record.Member = "b2"
	ProbeLinks(t.Context(), []Peer{from, to}, time.Minute)
	if len(to.Record.Links) > 0 {
		t.Errorf("the link to a stopped member was tried: %+v", to.Record.Links)
	}
	return from.Record.Links
}

func newLinkCA(t *testing.T) *pki.PKI {
	ca, err := pki.New(time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

func TestLinkNamesTheFirstLayerThatFails(t *testing.T) {
	ca := newLinkCA(t)
	other := newLinkCA(t)
	sign := func(by *pki.PKI, name string, client bool) pki.Pair {
		pair, err := by.Sign(pki.Request{Name: "peer", Names: []string{name}, Server: true, Client: client, Until: by.Until()})
		if err != nil {
			t.Fatal(err)
		}
		return pair
	}
	for name, c := range map[string]struct {
		spoil            func(*wiring)
		layer            Layer
		flaw             Flaw
		says             string
		instead, unknown bool
	}{
		"sound": {spoil: func(*wiring) {}},
		"unknown name": {spoil: func(w *wiring) { w.listed = "https://m2.invalid:2380" },
			layer: LayerName, says: "/etc/hosts of m1", instead: true},
		"no route": {spoil: func(w *wiring) {
			w.errs = map[string]error{wiredPeer: syscall.EHOSTUNREACH, wiredClient: syscall.EHOSTUNREACH}
		},
			layer: LayerRoute},
		"filtered port": {spoil: func(w *wiring) { w.errs = map[string]error{wiredPeer: context.DeadlineExceeded} },
			layer: LayerPort, says: "2380 is dropped"},
		"wrong port": {spoil: func(w *wiring) { w.listed = "https://192.0.2.2:2390" },
			layer: LayerPort, says: "listen-peer-urls=https://192.0.2.2:2380", instead: true},
		"settings copied from another member": {layer: LayerPort, spoil: func(w *wiring) {
			w.plain, w.listed, w.advertised, w.atStranger = true, "http://192.0.2.2:2390", "http://"+strangerPeer, "to field mismatch"
		}},
		"nothing tells who has the advertised URL": {layer: LayerPort, spoil: func(w *wiring) {
			w.plain, w.listed, w.advertised, w.atStranger = true, "http://192.0.2.2:2390", "http://"+strangerPeer, "cluster ID mismatch"
		}},
		"listed at another member": {layer: LayerMember, instead: true, spoil: func(w *wiring) {
			w.plain, w.listed, w.atStranger = true, "http://"+strangerPeer, "to field mismatch"
		}},
		"listed with http": {spoil: func(w *wiring) { w.listed = "http://" + wiredPeer },
			layer: LayerScheme, says: "m2 speaks TLS", instead: true},
		"listed with https": {spoil: func(w *wiring) { w.plain = true },
			layer: LayerScheme, says: "m2 speaks plain HTTP", instead: true},
		"wrong names": {spoil: func(w *wiring) { w.server = sign(ca, "192.0.2.7", true) },
			layer: LayerCertificate, flaw: LacksName, says: "/peer.crt on m2 is not valid for 192.0.2.2"},
		"server of another CA": {spoil: func(w *wiring) { w.server = sign(other, "192.0.2.2", true) },
			layer: LayerCertificate, flaw: ForeignCA, says: "on m2 is not signed by a CA in /ca.crt on m1"},
		"client of another CA": {spoil: func(w *wiring) { w.client = sign(other, "192.0.2.1", true) },
			layer: LayerCertificate, flaw: ForeignCA, says: "on m1 is not signed by a CA in /ca.crt on m2"},
		"wrong CA file": {spoil: func(w *wiring) { w.trustedByClient = other }, layer: LayerCertificate, flaw: DifferentCAs},
		"only for servers": {spoil: func(w *wiring) { w.client = sign(ca, "192.0.2.1", false) },
			layer: LayerCertificate, flaw: OtherFlaw, says: "clientAuth"},
		"another cluster":   {spoil: func(w *wiring) { w.cluster = "c2" }, layer: LayerCluster, says: "c2"},
		"ssh has failed":    {spoil: func(w *wiring) { w.errs = map[string]error{wiredPeer: io.EOF} }, unknown: true},
		"an unreadable key": {spoil: func(w *wiring) { w.client.Key = nil }, unknown: true},
		"closed at home too": {unknown: true, spoil: func(w *wiring) {
			w.errs = map[string]error{wiredPeer: syscall.ECONNREFUSED}
			w.errsAtHome = w.errs
		}},
	} {
		w := wiring{listed: "https://" + wiredPeer, cluster: "c1", trustedByClient: ca,
			client: sign(ca, "192.0.2.1", true), server: sign(ca, "192.0.2.2", true)}
		c.spoil(&w)
		links := w.probe(t, ca)
		if (len(links) == 0) != c.unknown {
			t.Errorf("%s: got %+v", name, links)
		}
		for _, l := range links {
			if l.Failed != c.layer || l.Refused.Flaw != c.flaw || !strings.Contains(l.Why, c.says) || (l.Instead != "") != c.instead {
				t.Errorf("%s: got %+v, want %+v", name, l, c)
			}
		}
	}
}
