package drill_test

import (
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

func parseFlags(t *testing.T, flags string) (*lab.Drill, error) {
	t.Helper()
	return parse(t, head+"steps: [{check: look}]\ncluster:\n  flags: "+flags+"\n", nil)
}

func TestFlagsTakeEverySpelling(t *testing.T) {
	for _, flags := range []string{
		"{election-timeout: 3000, pre-vote: true}",
		"{--election-timeout: 3000, -pre-vote: yes}",
		"{ETCD_ELECTION_TIMEOUT: '3000', Pre_Vote: on, ETCD_WAL_DIR: ''}",
		"{--election-timeout=3000, --pre-vote}",
		"[etcd, --election-timeout=3000, --pre-vote]",
		"[--pre-vote, --election-timeout, 3000]",
		"[--election-timeout 3000, ETCD_PRE_VOTE=true]",
		"--pre-vote --election-timeout 3000",
		"|\n    /usr/bin/etcd --election-timeout=3000 \\\n      --pre-vote",
		"|\r\n    # It's tuned.\r\n    export ETCD_ELECTION_TIMEOUT=\"3000\"\r\n    ETCD_PRE_VOTE='true'",
	} {
		d, err := parseFlags(t, flags)
		if err != nil {
			t.Errorf("%s: %v", flags, err)
			continue
		}
		if got := drill.FindValue(&d.Cluster, "flags"); got != "election-timeout=3000, pre-vote=true" || d.Cluster.Election != 3*time.Second {
			t.Errorf("%s: flags %s, election %s", flags, got, d.Cluster.Election)
		}
	}
}

func TestFlagsBecomeKeysOfTheConfigurationFile(t *testing.T) {
	for flags, want := range map[string]string{
		"{peer-cert-allowed-cn: [a, b]}":              "peer-transport-security/allowed-cn=a,b",
		"{peer-transport-security: {auto-tls: true}}": "peer-transport-security/auto-tls=true",
		"{ETCD_CLIENT_CERT_AUTH: false}":              "client-transport-security/client-cert-auth=false",
		"--auto-compaction-retention=1":               "auto-compaction-mode=periodic, auto-compaction-retention=1",
	} {
		d, err := parseFlags(t, flags)
		if err != nil {
			t.Errorf("%s: %v", flags, err)
		} else if got := drill.FindValue(&d.Cluster, "flags"); got != want {
			t.Errorf("%s: got %s, want %s", flags, got, want)
		}
	}
}

func TestWrongFlagsAreExplained(t *testing.T) {
	for flags, want := range map[string]string{
		"{max-wals: 1, --max-wals: 2}":   "the same setting",
		"{ETCD_DATA_DIR: /var/lib/etcd}": "remove ETCD_DATA_DIR",
		"{heartbeat-interval: 500}":      "five heartbeats",
		"{election-timeout: 60000}":      "at most 50s",
		"[--max-wals]":                   "has no value",
		"--log-level='debug":             "quote is not closed",
	} {
		if _, err := parseFlags(t, flags); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
	}
}

func TestSettingsBehindAFlagMayHaveCommas(t *testing.T) {
	var args struct {
		Set map[string]string `settings:"yes"`
	}
	field := drill.Fields(&args)[0]
	err := field.Set("feature-gates=A=true,B=true,cors=a,b,typo=1,enable-v2=,--pre-vote --max-wals 7")
	if want := "--max-wals=7, --pre-vote=true, cors=a,b, enable-v2=, feature-gates=A=true,B=true, typo=1"; field.String() != want {
		t.Errorf("got %s, %v, want %s", field, err, want)
	}
}
