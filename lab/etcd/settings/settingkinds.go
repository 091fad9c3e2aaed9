package settings

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
)

// settingKind is what etcd takes as the value of a setting.
type settingKind string

const (
	textKind    settingKind = "text"
	switchKind  settingKind = "true or false"
	numberKind  settingKind = "a whole number"
	countKind   settingKind = "a whole number, 0 or greater"
	timeKind    settingKind = "nanoseconds" // in a file. As a flag, a time has a unit.
	listKind    settingKind = "a list"      // in a file. As a flag, it has commas.
	unknownKind settingKind = ""
)

// settingKinds has the keys of a configuration file. Those below a section begin with a slash, and those
// that others replaced since 3.5 are the same with "experimental-".
var settingKinds = map[settingKind][]string{
	textKind: {"name", "data-dir", "wal-dir", "listen-peer-urls", "listen-client-urls", "listen-client-http-urls", "listen-metrics-urls",
		"initial-advertise-peer-urls", "advertise-client-urls", "initial-cluster", "initial-cluster-state", "initial-cluster-token",
		"discovery", "discovery-proxy", "discovery-fallback", "discovery-srv", "discovery-srv-name", "proxy", "experimental-enable-v2v3", "v2-deprecation",
		"auto-compaction-mode", "auto-compaction-retention", "backend-bbolt-freelist-type", "tls-min-version", "tls-max-version", "auth-token", "cors", "host-whitelist",
		"metrics", "distributed-tracing-address", "distributed-tracing-service-name", "distributed-tracing-instance-id", "logger", "log-level", "log-format",
		"log-rotation-config-json", "feature-gates", "/cert-file", "/key-file", "/client-cert-file", "/client-key-file", "/trusted-ca-file", "/CRLFile"},
	listKind: {"cipher-suites", "log-outputs", "/allowed-cn", "/allowed-hostname"},
	switchKind: {"initial-election-tick-advance", "strict-reconfig-check", "pre-vote", "enable-v2", "force-new-cluster", "enable-pprof", "enable-distributed-tracing",
		"enable-log-rotation", "enable-grpc-gateway", "unsafe-no-fsync", "memory-mlock", "experimental-initial-corrupt-check", "experimental-compact-hash-check-enabled", "experimental-enable-lease-checkpoint",
		"experimental-enable-lease-checkpoint-persist", "experimental-stop-grpc-service-on-defrag", "experimental-txn-mode-write-with-shared-buffer", "/client-cert-auth", "/auto-tls",
		"/skip-client-san-verification", "experimental-peer-skip-client-san-verification", "/SkipClientSANVerify", "/reuse-port", "/reuse-address"},
	countKind: {"snapshot-count", "snapshot-catchup-entries", "experimental-snapshot-catch-up-entries", "max-snapshots", "max-wals", "heartbeat-interval", "election-timeout", "max-txn-ops",
		"max-request-bytes", "max-concurrent-streams", "self-signed-cert-validity", "bcrypt-cost", "auth-token-ttl", "bootstrap-defrag-threshold-megabytes",
		"proxy-failure-wait", "proxy-refresh-interval", "proxy-dial-timeout", "proxy-write-timeout", "proxy-read-timeout"},
	numberKind: {"backend-batch-limit", "quota-backend-bytes", "compaction-batch-limit", "max-learners", "distributed-tracing-sampling-rate"},
	timeKind: {"backend-batch-interval", "grpc-keepalive-min-time", "grpc-keepalive-interval", "grpc-keepalive-timeout", "corrupt-check-time", "compact-hash-check-time",
		"compaction-sleep-interval", "watch-progress-notify-interval", "warning-apply-duration", "warning-unary-request-duration", "downgrade-check-time"},
}

// kindOf finds out what etcd takes for a key.
func kindOf(key string) settingKind {
	key = key[max(0, strings.LastIndex(key, "/")):]
	for _, name := range []string{key, strings.TrimPrefix(key, "experimental-")} {
		for kind, keys := range settingKinds {
			if slices.Contains(keys, name) {
				return kind
			}
		}
	}
	return unknownKind
}

// parseValue makes the value for a configuration file of text, which may be that of a flag. Text that
// is no such value stays as it is: etcd says best what is wrong with it.
func (k settingKind) parseValue(text string) any {
	switch k {
	case textKind:
		return text
	case listKind:
		return strings.Split(text, ",")
	case switchKind:
		if b, err := strconv.ParseBool(text); err == nil {
			return b
		}
	case timeKind:
		if d, err := time.ParseDuration(text); err == nil {
			return int64(d)
		}
		fallthrough
	case numberKind, countKind:
		if n, err := strconv.ParseInt(text, 0, 64); err == nil { // as etcd reads flags
			return n
		}
		if n, err := strconv.ParseUint(text, 0, 64); err == nil {
			return n
		}
	}
	return text
}

// verify refuses a value of a configuration file that etcd refuses.
func (k settingKind) verify(value any) error {
	ok := true
	switch v := value.(type) {
	case string:
		ok = k == textKind
	case bool:
		ok = k == switchKind
	case int64:
		ok = k == numberKind || k == timeKind || k == countKind && v >= 0
	case uint64:
		ok = k == countKind
	case []any:
		ok = k == listKind && !slices.ContainsFunc(v, func(x any) bool { _, text := x.(string); return !text && x != nil })
	default:
		ok = false
	}
	if ok || k == unknownKind {
		return nil
	}
	text, isText := value.(string)
	switch d, err := time.ParseDuration(text); {
	case k == textKind:
		return fmt.Errorf("%v: etcd expects text: put it in quotes", value)
	case k == timeKind && isText && err == nil:
		return fmt.Errorf("%q: etcd expects %s in a file: write %d", text, k, d)
	case k == listKind && isText:
		return fmt.Errorf("%q: etcd expects %s: write [%s]", text, k, text)
	}
	return fmt.Errorf("%v: etcd expects %s", value, k)
}

// formatValue makes text of a value of a configuration file, as a flag has it.
func formatValue(value any) string {
	var list []string
	switch v := value.(type) {
	case []any:
		for _, x := range v {
			list = append(list, fmt.Sprint(x))
		}
	case []string:
		list = v
	default:
		return fmt.Sprint(value)
	}
	return strings.Join(list, ",")
}

// Flat lists the settings by key, those of sections too, as text.
func (s Settings) Flat() map[string]string {
	out := map[string]string{}
	for _, i := range s {
		section, ok := i.Value.(yaml.MapSlice)
		if !ok {
			out[fmt.Sprint(i.Key)] = formatValue(i.Value)
			continue
		}
		for k, v := range Settings(section).Flat() {
			out[fmt.Sprint(i.Key)+"/"+k] = v
		}
	}
	return out
}
