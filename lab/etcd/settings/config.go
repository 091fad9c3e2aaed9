// Package settings reads and writes etcd's flags and configuration files, for every release.
package settings

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

// Settings are the keys of etcd's configuration file, in order. A key of a
// section is written with a slash: "client-transport-security/cert-file".
type Settings yaml.MapSlice

// The states of a configuration that say how a member without a WAL begins.
// With a WAL all initial-* settings are ignored (FE5).
const (
	StateNew      = "new"      // bootstraps a cluster together with all in initial-cluster
	StateExisting = "existing" // joins a cluster that has added it
)

// Join has the initial-* settings, which a member needs for its first start.
type Join struct {
	Cluster map[string]string // name to peer URL of all members; nil: they are found by DNS
	State   string            // StateNew or StateExisting
	Token   string            // goes into member and cluster ids; fresh for every new cluster (FE1)
}

// String is the initial-cluster setting.
func (j Join) String() string {
	var out []string
	for name, u := range j.Cluster {
		out = append(out, name+"="+u)
	}
	sort.Strings(out)
	return strings.Join(out, ",")
}

// Describe is a short form for messages, without URLs.
func (j Join) Describe() string {
	return fmt.Sprintf("state %s, members %s", j.State, strings.Join(slices.Sorted(maps.Keys(j.Cluster)), ", "))
}

// NewToken makes a token no cluster had before.
func NewToken() string {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return "etcdrill-" + hex.EncodeToString(b[:])
}

// AdvertisedPeerURL is the peer URL a member of this spec begins with: with
// peers "loopback" one that only the host itself can reach.
func AdvertisedPeerURL(spec lab.Spec, m *lab.Node) string {
	if spec.Peers == "loopback" {
		return Loopback(m)
	}
	return m.Etcd.PeerURL
}

// Loopback is a plain URL on the host's loopback, on the member's peer port.
func Loopback(m *lab.Node) string {
	u := address.ParseURL(Bind(m))
	return "http://" + net.JoinHostPort("127.0.0.1", u.Port())
}

// Bind is the URL a member listens on for its peers.
func Bind(m *lab.Node) string {
	if m.Etcd.PeerBind != "" {
		return m.Etcd.PeerBind
	}
	return m.Etcd.PeerURL
}

// WrongPeerURL is a URL on which nothing listens. Each node has its own one, so that a
// member with this URL can be found.
func WrongPeerURL(c *lab.Cluster, m *lab.Node) string {
	scheme, _, _ := strings.Cut(m.Etcd.PeerURL, "://")
	return fmt.Sprintf("%s://127.0.0.1:%d", scheme, slices.Index(c.Nodes, m)+1)
}

// LoopbackURL is where a member serves the clients on its own host, whichever host that is. An adopted
// member may have another one, as with IPv6.
func LoopbackURL(m *lab.Node) string {
	if near := FindReachableURLs(list(m.Etcd.Started["listen-client-urls"]), ""); len(near) > 0 && address.IsLocalURL(near[0]) {
		return near[0]
	}
	u := address.ParseURL(m.Etcd.LocalURL)
	return u.Scheme + "://" + net.JoinHostPort("127.0.0.1", u.Port())
}

// listenURLs adds LoopbackURL if there are API servers. All of them have this URL of etcd,
// and each uses the member on its own host.
func listenURLs(spec lab.Spec, m *lab.Node) string {
	own := LoopbackURL(m)
	if spec.Kube.ControlPlanes == 0 || own == m.Etcd.LocalURL {
		return m.Etcd.LocalURL
	}
	return m.Etcd.LocalURL + "," + own
}

// New makes the settings of a new member, with the keys of the newest release.
// WriteSettings gives them those of another one.
func New(spec lab.Spec, m *lab.Node, j Join) Settings {
	if m.IsFound() {
		s := Found(m)
		s.SetJoin(j)
		return s
	}
	s := Settings{
		{Key: "name", Value: m.Name},
		{Key: "data-dir", Value: m.Etcd.DataDir},
		{Key: "listen-client-urls", Value: listenURLs(spec, m)},
		{Key: "advertise-client-urls", Value: cmp.Or(m.Etcd.Advertise, m.Etcd.ClientURL)},
		{Key: "listen-metrics-urls", Value: m.Etcd.HealthURL},
		{Key: "listen-peer-urls", Value: Bind(m)},
		{Key: "initial-advertise-peer-urls", Value: AdvertisedPeerURL(spec, m)},
		{Key: "initial-cluster-state", Value: j.State},
		{Key: "initial-cluster-token", Value: j.Token},
		{Key: "heartbeat-interval", Value: spec.Heartbeat.Milliseconds()},
		{Key: "election-timeout", Value: spec.Election.Milliseconds()},
		{Key: "logger", Value: "zap"},
		{Key: "log-level", Value: "info"},
		{Key: "log-outputs", Value: []string{"stderr"}},
	}
	if j.Cluster == nil && spec.ByDNS() {
		s.Set("discovery-srv", address.Domain)
		s.Set("discovery-srv-name", clusterName)
	} else {
		s.Set("initial-cluster", j.String()) // etcd refuses both
	}
	if spec.Peers == "loopback" {
		s.Set("listen-peer-urls", Loopback(m))
	}
	if m.Etcd.PKI != "" {
		for _, section := range []string{"client-transport-security", "peer-transport-security"} {
			pair := path.Join(m.Etcd.PKI, "server")
			if section == "peer-transport-security" {
				pair = path.Join(m.Etcd.PKI, "peer")
			}
			s.Set(section+"/cert-file", pair+".crt")
			s.Set(section+"/key-file", pair+".key")
			s.Set(section+"/trusted-ca-file", path.Join(m.Etcd.PKI, pki.TrustFile))
			s.Set(section+"/client-cert-auth", true)
		}
	} else {
		s.Set("enable-grpc-gateway", false) // any page in a browser on that machine could write through it
	}
	if spec.Quota > 0 {
		s.Set("quota-backend-bytes", int64(spec.Quota))
	}
	if spec.Snapshots > 0 {
		s.Set("snapshot-count", spec.Snapshots)
	}
	if spec.CatchUp > 0 {
		s.Set("snapshot-catchup-entries", spec.CatchUp)
	}
	for _, k := range sorted(spec.Flags) {
		s.SetText(k, spec.Flags[k])
	}
	return s
}

// Found are the settings with which an adopted member was started.
func Found(m *lab.Node) Settings {
	s := Settings{{Key: "initial-cluster-token", Value: defaultToken}}
	for _, k := range sorted(m.Etcd.Started) {
		if kind := kindOf(k); kind != unknownKind {
			s.Set(k, kind.parseValue(m.Etcd.Started[k]))
		} else {
			s.SetText(k, m.Etcd.Started[k])
		}
	}
	return s
}

func sorted(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }

const defaultToken = "etcd-cluster"

// Token is the cluster token, or etcd's default.
func (s Settings) Token() string {
	if token := s.Get("initial-cluster-token"); token != nil {
		return fmt.Sprint(token)
	}
	return defaultToken
}

// Get returns a setting, nil when it is not there.
func (s Settings) Get(key string) any {
	key, rest, deeper := strings.Cut(key, "/")
	for _, i := range s {
		if i.Key == key {
			if !deeper {
				return i.Value
			}
			if section, ok := i.Value.(yaml.MapSlice); ok {
				return Settings(section).Get(rest)
			}
		}
	}
	return nil
}

// Set changes or adds a setting.
func (s *Settings) Set(key string, value any) {
	key, rest, deeper := strings.Cut(key, "/")
	at := slices.IndexFunc(*s, func(i yaml.MapItem) bool { return i.Key == key })
	if deeper {
		var section Settings
		if at >= 0 {
			if old, ok := (*s)[at].Value.(yaml.MapSlice); ok {
				section = Settings(slices.Clone(old))
			}
		}
		section.Set(rest, value)
		value = yaml.MapSlice(section)
	}
	if at < 0 {
		*s = append(*s, yaml.MapItem{Key: key, Value: value})
		return
	}
	(*s)[at].Value = value
}

// SetText sets a value written as text, as for a flag. What etcd expects for the key decides whether it
// is text, a number or a list. A value of a key that etcdrill doesn't know is a YAML scalar. Text in
// quotes is the text without them, also if it looks like a number: '"5"'.
func (s *Settings) SetText(key, text string) {
	var v any
	err := lab.DecodeYAML([]byte(text), &v)
	switch v.(type) {
	case string:
		if strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "'") {
			s.Set(key, v)
			return
		}
	case bool, int, int64, uint64, float64:
	default: // a list or a map: etcd's settings of that kind are given as text
		v = text
	}
	if kind := kindOf(key); kind != unknownKind || err != nil {
		v = kind.parseValue(text)
	}
	s.Set(key, v)
}

// Change sets a user's respelled settings, and deletes those with an empty value.
func (s *Settings) Change(values map[string]string) {
	if s.Get("auto-compaction-mode") == nil {
		values = maps.Clone(values)
		addCompactionMode(values)
	}
	for _, key := range sorted(values) {
		if values[key] == "" {
			s.Delete(key)
		} else {
			s.SetText(key, values[key])
		}
	}
}

// Delete takes a setting away, so that etcd's default holds.
func (s *Settings) Delete(key string) {
	key, rest, deeper := strings.Cut(key, "/")
	for n, i := range *s {
		if i.Key != key {
			continue
		}
		if !deeper {
			*s = slices.Delete(*s, n, n+1)
			return
		}
		if section, ok := i.Value.(yaml.MapSlice); ok {
			inner := Settings(section)
			inner.Delete(rest)
			(*s)[n].Value = yaml.MapSlice(inner)
		}
		return
	}
}

// Read reads a member's configuration file. A node that was never
// configured gives an error that matches fs.ErrNotExist.
func Read(ctx context.Context, m *lab.Node) (Settings, error) {
	if hasOnlyFlags(m) {
		return Found(m), nil
	}
	data, err := lab.ReadFile(ctx, m.Host, m.Etcd.Config)
	if err != nil {
		return nil, fmt.Errorf("configuration of %s: %w", m.Name, err)
	}
	return Parse(m, data)
}

// Parse reads what a member's configuration file has in it, or had.
func Parse(m *lab.Node, data []byte) (Settings, error) {
	// An empty file is damaged. To write it back would destroy the configuration.
	if len(strings.TrimSpace(string(data))) == 0 {
		return nil, fmt.Errorf("configuration of %s: %s is empty", m.Name, m.Etcd.Config)
	}
	s, err := ParseConfigFile(data)
	if err != nil {
		return nil, fmt.Errorf("configuration of %s: %s: %w", m.Name, m.Etcd.Config, err)
	}
	return s, nil
}

// Write writes a member's configuration file, whole or not at all, with the keys that the
// etcd on its host has.
func Write(ctx context.Context, m *lab.Node, s Settings) error {
	s, _, err := s.ForHost(ctx, m)
	if err != nil {
		return fmt.Errorf("configuration of %s: %w", m.Name, err)
	}
	data, err := s.Text()
	if err != nil {
		return fmt.Errorf("configuration of %s: %w", m.Name, err)
	}
	source, err := FindSource(ctx, m)
	switch {
	case err != nil:
	case source != nil:
		err = source.Write(ctx, data)
	default:
		err = lab.WriteFile(ctx, m.Host, m.Etcd.Config, 0o600, data)
	}
	if err != nil {
		return fmt.Errorf("configuration of %s: %w", m.Name, err)
	}
	return nil
}

// Reconfigure changes a member's configuration file: it reads it, lets change
// work on the settings and writes them back. It starts and stops nothing.
func Reconfigure(ctx context.Context, m *lab.Node, change func(s *Settings)) error {
	s, err := Read(ctx, m)
	if err != nil {
		return err
	}
	change(&s)
	return Write(ctx, m, s)
}

// Configured tells whether a node has a configuration file.
func Configured(ctx context.Context, m *lab.Node) (bool, error) {
	if hasOnlyFlags(m) {
		return true, nil
	}
	_, err := lab.ReadFile(ctx, m.Host, m.Etcd.Config)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// hasOnlyFlags tells that a member is started with flags or variables, in a cluster that is only read. Otherwise
// etcdrill has put them into a file, and plans must be the same in both cases.
func hasOnlyFlags(m *lab.Node) bool { return m.IsFound() && m.Etcd.Config == "" }
