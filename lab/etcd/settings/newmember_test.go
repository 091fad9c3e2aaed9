package settings_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// A new member gets all settings that the others have in common, and a certificate that they accept.
// etcd itself reads its file.
func TestNewStartSettings(t *testing.T) {
	argv := []string{"etcd", "--name=infra1", "--data-dir=/data", "--listen-peer-urls=https://10.0.0.1:2380", "--listen-client-urls=https://10.0.0.1:2379",
		"--cert-file=s.crt", "--key-file=s.key", "--trusted-ca-file=ca.crt", "--client-cert-auth", "--client-cert-allowed-hostname=etcd.prod",
		"--peer-cert-file=p.crt", "--peer-key-file=p.key", "--peer-trusted-ca-file=ca.crt", "--peer-client-cert-auth", "--peer-cert-allowed-cn=etcd-peer,old-peer",
		"--auth-token=jwt,pub-key=keys/jwt.pub,priv-key=/srv/jwt.key,sign-method=RS256,ttl=10m", "--auth-token-ttl=600",
		"--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "--socket-reuse-port", "--quota-backend-bytes=8589934592",
		"--max-request-bytes=10485760", "--grpc-keepalive-interval=1h", "--listen-metrics-urls=http://10.0.0.1:2381,http://[::1]:2381",
		"--peer-crl-file=revoked.pem", "--experimental-peer-skip-client-san-verification=true"}
	model, err := settings.ParseStart(argv, []string{"ETCD_AUTO_COMPACTION_RETENTION=8"}, "/etc/etcd", nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := settings.ListCommonFiles(model.All); !slices.Equal(got, []string{"/etc/etcd/keys/jwt.pub", "/srv/jwt.key", "/etc/etcd/revoked.pem"}) {
		t.Errorf("files that all members need: %q", got)
	}
	s := settings.NewStart(model, "infra4", "10.0.0.4", "/var/lib/etcd", "/pki")
	if got := settings.ListCommonFiles(s.All); !slices.Equal(got, []string{"/pki/token-pub-key.pem", "/pki/token-priv-key.pem", "/pki/peer.crl"}) {
		t.Errorf("files that the new member needs: %q", got)
	}
	pairs := settings.ListPairs(model, s)
	if len(pairs) != 2 || pairs[0].Hostname != "etcd.prod" || pairs[0].CommonName != "" || pairs[1].CommonName != "etcd-peer" {
		t.Errorf("certificates: %+v", pairs)
	}

	m := &lab.Node{Name: "m4", Etcd: lab.Etcd{Started: s.All}}
	join := settings.Join{State: settings.StateExisting, Token: "12", Cluster: map[string]string{"infra4": "https://10.0.0.4:2380"}}
	text, err := settings.New(lab.Spec{}, m, join).Text()
	if err != nil {
		t.Fatal(err)
	}
	file := testenv.TempFile(t, "etcd.yaml", text)
	c, err := embed.ConfigFromFile(file)
	if err != nil {
		t.Fatalf("etcd refuses the file: %s\n%s", err, text)
	}
	if c.AuthToken != "jwt,pub-key=/pki/token-pub-key.pem,priv-key=/pki/token-priv-key.pem,sign-method=RS256,ttl=10m" || c.AuthTokenTTL != 600 {
		t.Errorf("tokens: %q, %d", c.AuthToken, c.AuthTokenTTL)
	}
	if c.PeerTLSInfo.CRLFile != "/pki/peer.crl" || s.All["listen-metrics-urls"] != "http://10.0.0.4:2381,http://[::1]:2381" || s.All["PeerTLSInfo/SkipClientSANVerify"] != "true" {
		t.Errorf("settings of the new member: %v", s.All)
	}
	if c.AutoCompactionRetention != "8" || c.AutoCompactionMode != "periodic" || c.QuotaBackendBytes != 8<<30 || c.MaxRequestBytes != 10<<20 || c.GRPCKeepAliveInterval.Hours() != 1 || !c.SocketOpts.ReusePort || len(c.CipherSuites) != 2 {
		t.Errorf("etcd reads other settings than those of the other members:\n%s", text)
	}
	if !slices.Equal(c.PeerTLSInfo.AllowedCNs, []string{"etcd-peer", "old-peer"}) || !slices.Equal(c.ClientTLSInfo.AllowedHostnames, []string{"etcd.prod"}) {
		t.Errorf("accepted names: %q, %q", c.PeerTLSInfo.AllowedCNs, c.ClientTLSInfo.AllowedHostnames)
	}
	// A copy of the cluster has none of its keys.
	for key, value := range settings.Shared(model.All) {
		if strings.Contains(value, "/srv/") || strings.HasPrefix(key, "auth-token") {
			t.Errorf("a copy gets %s: %s", key, value)
		}
	}
	for _, flag := range []string{"peer-cert-allowed-cn", "socket-reuse-port", "peer-cert-file", "quota-backend-bytes"} {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(model.All)), func(key string) bool { return settings.FlagOf(key) == flag }) {
			t.Errorf("no key stands for --%s", flag)
		}
	}
}
