package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// Effect says how a setting changes what a start, a copy or a restore of a member means, and what etcdrill does about it.
type Effect int

// The effects.
const (
	// Unclassified is that of a flag that etcd 3.4 to 3.7 don't have.
	Unclassified Effect = iota
	// NoEffect: it is about speed, logs, limits or access.
	NoEffect
	// DropsMembers: each start throws all other members out (FE19). A start is refused, and a member that joins or is
	// restored loses the setting.
	DropsMembers
	// LocatesData: a start is refused if it would not find the data that the member has now. Copies and restores
	// move a separate WAL along, see datadir.ParkWAL.
	LocatesData
	// FoundsCluster: it counts only if there is no WAL, and then may found an empty cluster (FE4). Such a start is
	// refused. A member that joins or is restored gets new values.
	FoundsCluster
	// Discovers: without a WAL, the member asks a service for its cluster, or becomes a proxy. Such a start is refused,
	// and a member that joins or is restored loses the setting, because etcd refuses it beside initial-cluster.
	Discovers
	// ServesV2: clients may keep keys in the v2 store, which no snapshot includes. Plans count them as given up.
	ServesV2
	// DropsV2: with the value write-only-drop-data, a start deletes the v2 store. The first such start is refused.
	DropsV2
	// SkipsSync: acknowledged writes may not be on disk. A power cut is refused.
	SkipsSync
	// ReplacesSettings: etcd ignores all flags and variables, and so does ParseStart.
	ReplacesSettings
	// LimitsSize: a restore refuses a snapshot that doesn't fit.
	LimitsSize
)

// Settings that the code names.
const (
	ForceNewCluster = "force-new-cluster"
	EnableV2        = "enable-v2"
	V2Deprecation   = "v2-deprecation"
	NoFsync         = "unsafe-no-fsync"
)

// EffectOf classifies a flag, or a key of a configuration file.
func EffectOf(key string) Effect {
	switch flag := strings.TrimPrefix(FlagOf(key), "experimental-"); flag {
	case ForceNewCluster:
		return DropsMembers
	case "data-dir", "wal-dir", "name": // the default data directory has the member's name
		return LocatesData
	case "initial-cluster", "initial-cluster-state", "initial-cluster-token", "initial-advertise-peer-urls":
		return FoundsCluster
	case "discovery", "discovery-srv", "discovery-token", "discovery-endpoints", "discovery-config", "proxy":
		return Discovers
	case EnableV2:
		return ServesV2
	case V2Deprecation:
		return DropsV2
	case NoFsync:
		return SkipsSync
	case "config-file":
		return ReplacesSettings
	case "quota-backend-bytes":
		return LimitsSize
	default:
		if slices.Contains(strings.Fields(withoutEffect), flag) {
			return NoEffect
		}
		return Unclassified
	}
}

// withoutEffect lists the other flags, without "experimental-". Those for discovery and the proxy do nothing alone.
// enable-v2v3 keeps its keys in the database, and the certificates of auto-tls are outside the data that is replaced.
const withoutEffect = `
	advertise-client-urls listen-client-http-urls listen-client-urls listen-metrics-urls listen-peer-urls
	socket-reuse-address socket-reuse-port cors host-whitelist enable-grpc-gateway enable-v2v3

	auto-tls cert-file key-file trusted-ca-file client-cert-allowed-hostname client-cert-auth client-cert-file client-crl-file
	client-key-file peer-auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth
	peer-client-cert-file peer-client-key-file peer-crl-file peer-key-file peer-skip-client-san-verification
	peer-trusted-ca-file cipher-suites self-signed-cert-validity tls-max-version tls-min-version
	auth-token auth-token-ttl bcrypt-cost

	election-timeout heartbeat-interval initial-election-tick-advance pre-vote strict-reconfig-check max-learners
	raft-read-timeout raft-write-timeout snapshot-catchup-entries snapshot-count max-snapshots max-wals downgrade-check-time

	auto-compaction-mode auto-compaction-retention compaction-batch-limit compaction-sleep-interval backend-batch-interval
	backend-batch-limit backend-bbolt-freelist-type bootstrap-defrag-threshold-megabytes stop-grpc-service-on-defrag
	memory-mlock txn-mode-write-with-shared-buffer enable-lease-checkpoint enable-lease-checkpoint-persist feature-gates
	compact-hash-check-enabled compact-hash-check-time corrupt-check-time initial-corrupt-check

	grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout max-concurrent-streams max-request-bytes
	max-txn-ops watch-progress-notify-interval

	debug logger log-format log-level log-output log-outputs log-package-levels log-rotation-config-json enable-log-rotation
	metrics enable-pprof enable-distributed-tracing distributed-tracing-address distributed-tracing-instance-id
	distributed-tracing-sampling-rate distributed-tracing-service-name warning-apply-duration warning-unary-request-duration

	discovery-cacert discovery-cert discovery-dial-timeout discovery-fallback discovery-insecure-skip-tls-verify
	discovery-insecure-transport discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password
	discovery-proxy discovery-request-timeout discovery-srv-name discovery-user
	proxy-dial-timeout proxy-failure-wait proxy-read-timeout proxy-refresh-interval proxy-write-timeout
`

// SetJoin makes the settings those of a member of a given cluster, and removes all that would make it anything else.
func (s *Settings) SetJoin(j Join) {
	*s = slices.DeleteFunc(*s, func(item yaml.MapItem) bool {
		effect := EffectOf(fmt.Sprint(item.Key))
		isOff := slices.Contains([]string{"", "<nil>", "off", "false"}, fmt.Sprint(item.Value))
		return !isOff && (effect == DropsMembers || effect == Discovers)
	})
	s.Set("initial-cluster", j.String())
	s.Set("initial-cluster-state", j.State)
	s.Set("initial-cluster-token", j.Token)
}

// IsOn tells whether a switch is set.
func (s Settings) IsOn(key string) bool { return s.Get(key) == true }
