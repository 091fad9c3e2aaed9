package cause

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// parseSettings takes variables, flags and keys as NAME=value.
func parseSettings(text string) (given []Setting) {
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		s := Setting{Name: name, Flag: settings.FlagOf(settings.KeyFor(name)), Value: value}
		if strings.HasPrefix(name, "GO") {
			s.Flag = ""
		}
		given = append(given, s)
	}
	return given
}

// The lines are those of etcd 3.4.23, 3.5.35 and 3.6.16.
func TestARefusedSettingIsSingledOut(t *testing.T) {
	const innocent = "ETCD_NAME=a --discovery=off --enable-pprof=true ETCD_DATA_DIR=/d --peer-auto-tls=true " +
		"ETCD_LISTEN_PEER_URLS=http://[::1]:2380 "
	verified := func(why string) string {
		return `{"level":"warn","msg":"failed to verify flags","error":"` + why + `"}`
	}
	fatal := func(why string) string { return `{"level":"fatal","msg":"discovery failed","error":"` + why + `"}` }
	const panicOf34 = "panic: runtime error: invalid memory address or nil pointer dereference\n\ngoroutine 144 [running]:\n" +
		"go.uber.org/zap.(*Logger).Error(0xc0)\n\tzap/logger.go:228\ngo.etcd.io/etcd/embed.(*serveCtx).serve(0xc0)\n\tembed/serve.go:194\n"

	for _, row := range []struct{ guilty, log string }{
		{"ETCD_CIPHER_SUITES=TLS_A", fatal("http2: TLSConfig.CipherSuites is missing an HTTP/2-required AES_128_GCM_SHA256 cipher")},
		{"--cipher-suites=TLS_A", panicOf34},
		{"cipher-suites=TLS_A,TLS_X", fatal(`unexpected TLS cipher suite \"TLS_X\"`)},
		{"ETCD_TLS_MIN_VERSION=TLS1.1", verified(`unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)`)},
		{"--cipher-suites=TLS_A --tls-min-version=TLS1.3", verified("cipher suites cannot be configured when only TLS1.3 is enabled")},
		{"ETCD_QUOTA_BACKEND_BYTES=8G", verified(`invalid value \"8G\" for ETCD_QUOTA_BACKEND_BYTES: parse error`)},
		{"ETCD_LISTEN_CLIENT_URLS=http://[::1]:2379,http://node1:2379", verified("expected IP in URL for binding (http://node1:2379)")},
		{"auto-compaction-mode=hourly", verified(`unknown auto-compaction-mode \"hourly\"`)},
		{"ETCD_LOG_OUTPUTS=/log/e", verified(`open sink \"/log/e\": open /log/e: no such file or directory`)},
		{"ETCD_LOGGER=capnslog", verified("--logger=capnslog is removed in v3.5")},
		{"initial-cluster-state=old", verified(`unexpected clusterState \"old\"`)},
		{"heartbeat-interval=500", verified("--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[500ms]")},
		{"debug=maybe", verified("json: cannot unmarshal string into Go struct field configYAML.Config.debug of type bool")},
		{"--auto-compaction-retention=1d", fatal(`error parsing CompactionRetention: time: unknown unit \"d\" in duration \"1d\"`)},
		{"ETCD_AUTH_TOKEN=foo", "2027-01-04 08:33:29.711001 C | etcdmain: auth: invalid auth options"},
		{"ETCD_LOG_LEVEL=verbose", `panic: unrecognized level: "verbose"`},
		{"--snapshot-count=many", "invalid value \"many\" for flag -snapshot-count: parse error\nUsage:\n"},
		{"--snapshot-count", "flag needs an argument: -snapshot-count\nUsage:\n"},
		{"listen-metrics-urls=h:1", "unexpected error setting up listen-metrics-urls: parse \"h:1\": first path segment"},
		{"GOMEMLIMIT=2GB", "fatal error: malformed GOMEMLIMIT; see `go doc runtime/debug.SetMemoryLimit`"},
	} {
		c := FromLog(row.log, false)
		got := c.FindBlamed(parseSettings(innocent + row.guilty))
		if c.Kind != BadSetting || !slices.Equal(got, parseSettings(row.guilty)) {
			t.Errorf("%s: got %q with %v, want %s", row.log, c.Kind, got, row.guilty)
		}
	}

	other, _, _ := strings.Cut(panicOf34, "go.uber.org")
	if got := FromLog(other, false); got.Kind != "" {
		t.Errorf("any nil pointer counts as %s", got.Kind)
	}
}

func TestOnlyTheVariablesOfTheLastRunAreListed(t *testing.T) {
	const old = "2027-01-04 08:33:29.6 I | pkg/flags: recognized and used environment variable "
	const current = `{"msg":"recognized and used environment variable","variable-name":"ETCD_NAME","variable-value":"c"}`
	got := ListUsedVariables(old + "ETCD_DEBUG=true\nStarting etcd...\n" + old + "ETCD_CORS=a=b\n" + current + "\nfailed\n")
	if !slices.Equal(got, []string{"ETCD_CORS=a=b", "ETCD_NAME=c"}) {
		t.Error(got)
	}
}
