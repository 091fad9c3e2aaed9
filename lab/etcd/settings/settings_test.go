package settings

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/pkg/v3/flags"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// readFlags makes of flags what the program etcd makes of them.
func readFlags(args []string) (*embed.Config, error) {
	c := embed.NewConfig()
	fs := flag.NewFlagSet("etcd", flag.ContinueOnError)
	fs.SetOutput(io.Discard)
	c.AddFlags(fs)
	fs.StringVar(&c.ClusterState, "initial-cluster-state", c.ClusterState, "")
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	c.ListenPeerUrls, c.AdvertisePeerUrls = flags.UniqueURLsFromFlag(fs, "listen-peer-urls"), flags.UniqueURLsFromFlag(fs, "initial-advertise-peer-urls")
	c.ListenClientUrls, c.AdvertiseClientUrls = flags.UniqueURLsFromFlag(fs, "listen-client-urls"), flags.UniqueURLsFromFlag(fs, "advertise-client-urls")
	c.ListenClientHttpUrls, c.ListenMetricsUrls = flags.UniqueURLsFromFlag(fs, "listen-client-http-urls"), flags.UniqueURLsFromFlag(fs, "listen-metrics-urls")
	c.CORS, c.HostWhitelist = flags.UniqueURLsMapFromFlag(fs, "cors"), flags.UniqueStringsMapFromFlag(fs, "host-whitelist")
	c.ClientTLSInfo.AllowedHostnames = flags.StringsFromFlag(fs, "client-cert-allowed-hostname")
	c.PeerTLSInfo.AllowedCNs, c.PeerTLSInfo.AllowedHostnames = flags.StringsFromFlag(fs, "peer-cert-allowed-cn"), flags.StringsFromFlag(fs, "peer-cert-allowed-hostname")
	c.CipherSuites, c.MaxConcurrentStreams = flags.StringsFromFlag(fs, "cipher-suites"), flags.Uint32FromFlag(fs, "max-concurrent-streams")
	c.LogOutputs = flags.UniqueStringsFromFlag(fs, "log-outputs")
	return c, c.Validate()
}

// describeConfig has all that an etcd was told, in a form that can be compared.
func describeConfig(c *embed.Config) map[string]string {
	out := map[string]string{"feature-gates": fmt.Sprint(c.ServerFeatureGate)}
	v := reflect.ValueOf(*c)
	for i := range v.NumField() {
		field := v.Type().Field(i)
		switch field.Name {
		case "ListenMetricsUrlsJSON", "FlagsExplicitlySet", "ServerFeatureGate", "ZapLoggerBuilder", "DiscoveryCfg":
			continue // the same again, or for programs that embed etcd
		}
		if field.IsExported() {
			out[field.Name] = fmt.Sprintf("%+v", v.Field(i))
		}
	}
	for _, key := range []string{"ClientTLSInfo", "PeerTLSInfo"} { // without its logger
		info := v.FieldByName(key)
		out[key] = ""
		for _, name := range []string{"CertFile", "KeyFile", "ClientCertFile", "ClientKeyFile", "TrustedCAFile", "ClientCertAuth", "CRLFile", "SkipClientSANVerify", "AllowedCNs", "AllowedHostnames"} {
			out[key] += name + "=" + strings.ReplaceAll(fmt.Sprintf("%#v ", info.FieldByName(name)), "(nil)", "{}")
		}
	}
	return out
}

// odd are texts that YAML 1.1 takes for something else, or that have signs of it.
var odd = []string{"8", "0123", "1_000", "1e3", "0x1f", "1:30", "yes", "off", "No", "true", "null", "~", "2026-12-24", "a b", "a: b", "a #b", "'a'", "[a]", "{a}", "*a", "&a", "!a", "%a", "-", "=", "ü"}

// chosen are the values of flags that don't take any text.
var chosen = map[string][]string{
	"auto-compaction-mode": {"periodic", "revision"}, "auto-compaction-retention": {"8", "0", "1000", "30m"}, "backend-bbolt-freelist-type": {"map", "array"},
	"tls-min-version": {"TLS1.2", "TLS1.3"}, "tls-max-version": {"", "TLS1.3"}, "cipher-suites": {"", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"},
	"metrics": {"basic", "extensive"}, "logger": {"zap"}, "log-level": {"error"}, "log-format": {"json", "console"}, "log-outputs": {os.DevNull}, "log-rotation-config-json": {`{"maxsize": 50}`},
	"listen-client-urls": {"http://127.0.0.1:2379", "http://[::1]:2379,http://127.0.0.1:2379"}, "advertise-client-urls": {"http://127.0.0.1:2379,http://a:2379"},
	"listen-peer-urls": {"http://127.0.0.1:2380"}, "initial-advertise-peer-urls": {"http://a:2380"}, "listen-metrics-urls": {"", "http://127.0.0.1:2381,http://127.0.0.2:2381"},
	"listen-client-http-urls": {"", "http://127.0.0.1:2378"}, "cors": {"*", "https://a:1,https://b:2"}, "host-whitelist": {"*", "a,b"}, "initial-cluster": {"a=http://a:2380,b=http://b:2380"},
	"initial-cluster-state": {"new", "existing"}, "heartbeat-interval": {"100", "0x64"}, "election-timeout": {"1000", "5_000"}, "bcrypt-cost": {"10"}, "self-signed-cert-validity": {"1", "7"},
	"feature-gates": {"InitialCorruptCheck=true", "CompactHashCheck=true,InitialCorruptCheck=false"}, "max-learners": {"1", "2"}, "distributed-tracing-sampling-rate": {"0", "10"},
	"downgrade-check-time": {"5s", "1m"}, "peer-cert-allowed-cn": {"", "a", "a,b"}, "peer-cert-allowed-hostname": {""}, "client-cert-allowed-hostname": {"", "8,yes"},
	"auth-token": {"simple", "jwt,pub-key=/a.pub,priv-key=/a.key,sign-method=RS256,ttl=10m"},
}

// chooseValue chooses a value for a flag.
func chooseValue(r *rand.Rand, f *flag.Flag) string {
	from := chosen[f.Name]
	if from == nil {
		from = odd
		switch v := f.Value.(type) {
		case flag.Getter:
			switch v.Get().(type) {
			case bool:
				from = []string{"true", "True", "1", "f", "false"}
			case time.Duration:
				from = []string{"1s", "1h30m", "250ms"}
			case string:
				if strings.HasSuffix(f.Name, "-file") || strings.HasSuffix(f.Name, "-dir") {
					from = []string{"/a", "/a b/0123", "relative.pem"}
				}
			default:
				from = []string{"1", "10_000", "0x400", "010"}
			}
		}
	}
	return from[r.IntN(len(from))]
}

// formatAsFile is the configuration file that etcdrill makes of what a member was started with.
func formatAsFile(t *testing.T, found Start) []byte {
	t.Helper()
	s, _ := FileSettings(Found(&lab.Node{Etcd: lab.Etcd{Started: found.All}}))
	text, err := s.Text()
	testenv.Must(t, err)
	return text
}

// Settings of flags and variables mean the same to etcd when they are in a configuration file.
func TestFileSettingsKeepTheirMeaning(t *testing.T) {
	all := flag.NewFlagSet("", flag.ContinueOnError)
	embed.NewConfig().AddFlags(all)
	tried := map[string]bool{}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		argv, env := []string{"etcd", "--log-outputs=" + os.DevNull}, []string{"ETCD_ROOT_PASSWORD=secret"}
		plain := argv[1:2:2]
		all.VisitAll(func(f *flag.Flag) {
			needed := slices.Contains([]string{"name", "initial-cluster", "listen-client-urls", "advertise-client-urls"}, f.Name)
			if strings.HasPrefix(f.Name, "discovery") || f.Name == "log-outputs" || !needed && r.IntN(4) > 0 {
				return
			}
			value := chooseValue(r, f)
			tried[f.Name] = true
			switch r.IntN(4) {
			case 0:
				env = append(env, VariableOf(f.Name)+"="+value)
				if value == "" {
					return // it counts as none
				}
			case 1:
				argv = append(argv, "-"+f.Name+"="+value)
			case 2:
				if b, ok := f.Value.(interface{ IsBoolFlag() bool }); !ok || !b.IsBoolFlag() {
					argv = append(argv, "--"+f.Name, value)
					break
				}
				value = "true"
				argv = append(argv, "--"+f.Name)
			default:
				argv = append(argv, "--"+f.Name+"="+value)
			}
			if value != "" && strings.HasSuffix(f.Name, "-file") || strings.HasSuffix(f.Name, "-dir") {
				value = strings.Replace(value, "relative", "/srv/relative", 1)
			}
			plain = append(plain, "--"+f.Name+"="+value)
		})
		want, refused := readFlags(plain)
		found, err := ParseStart(argv, env, "/srv", nil)
		if err != nil {
			t.Fatalf("seed %d: %q: %s", seed, argv, err)
		}
		text := formatAsFile(t, found)
		got, err := embed.ConfigFromFile(testenv.TempFile(t, "etcd.yaml", text))
		if (err == nil) != (refused == nil) {
			t.Errorf("seed %d: with flags %v, with a file %v\n%q %q\n%s", seed, refused, err, plain, env, text)
		}
		if err != nil || refused != nil {
			continue
		}
		if found.DataDir != "" {
			want.Dir = found.DataDir
		}
		is, was := describeConfig(got), describeConfig(want)
		for _, key := range slices.Sorted(maps.Keys(was)) {
			if is[key] != was[key] {
				t.Errorf("seed %d: %s is %s, and was %s\n%q", seed, key, is[key], was[key], plain)
			}
		}
		if t.Failed() {
			break
		}
	}
	if len(tried) < 80 {
		t.Errorf("only %d flags were tried", len(tried))
	}
}
