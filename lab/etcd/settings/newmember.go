package settings

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

// A cluster that was there before the lab gets new members that are set up like the others: with
// the same settings, and with certificates of the same CA.

// hostSettings are settings that are about one host or one start, or that all members get from the
// spec. They are keys or beginnings of keys.
var hostSettings = []string{"name", "data-dir", "wal-dir", "listen-", "advertise-", "initial-", "discovery", "log", "enable-log-rotation", "config-file", clientSection, peerSection,
	clientTLS, peerTLS,
	"proxy", authToken, "force-new-cluster", "raft-", "heartbeat-interval", "election-timeout"}

// Shared are those of the settings of a member that others of its cluster have too, as for a
// configuration file.
func Shared(started map[string]string) map[string]string {
	out := map[string]string{}
	for key, value := range started {
		if !slices.ContainsFunc(hostSettings, func(h string) bool { return strings.HasPrefix(key, h) }) {
			out[key] = fileValue(key, value)
		}
	}
	return out
}

// fileValue is the value for a configuration file of what is the value of a flag.
func fileValue(key, value string) string { return formatValue(kindOf(key).parseValue(value)) }

// InstalledMark begins a line of a unit of etcd that names what else a lab has installed with it. All
// of that is removed, in this lab or in a later one, when the host has no member any more.
const InstalledMark = "# removed with this unit by etcdrill: "

// SameValue tells whether two values of a setting are the same, as a flag or in a file.
func SameValue(key, a, b string) bool { return fileValue(key, a) == fileValue(key, b) }

// FlagValue is the value for a flag of what may be the value in a configuration file.
func FlagValue(key, value string) string {
	if n, err := strconv.ParseInt(value, 10, 64); err == nil && kindOf(key) == timeKind {
		return time.Duration(n).String()
	}
	return value
}

// flagsAlone are flags that have no key in a configuration file. They also count beside one.
var flagsAlone = []string{"raft-read-timeout", "raft-write-timeout"}

// FileSettings are the settings of a member that was started with flags or variables, as for a
// configuration file. flags are those that it needs beside the file.
func FileSettings(s Settings) (file Settings, flags []string) {
	file = slices.Clone(s)
	for _, name := range flagsAlone {
		if value := file.Get(name); value != nil {
			flags = append(flags, "--"+name+"="+fmt.Sprint(value))
			file.Delete(name)
		}
	}
	if skip := file.Get(skipPeerNames); skip != nil {
		file.Set(skipPeerNamesKey, skip) // 3.5 has no other key for it in a file
	}
	return file, flags
}

// The directories of an etcd that etcdrill installs on a host.
const (
	InstalledPKI  = "/etc/etcd/pki"
	InstalledData = "/var/lib/etcd"
)

// The ports of a new member.
const (
	usualClientPort = "2379"
	usualPeerPort   = "2380"
)

// NewStart makes the settings of a new member like those of another one. The directories
// are those for its data and its certificates.
func NewStart(model Start, name, addr, dataDir, issuer string) Start {
	all := Shared(model.All)
	all["name"], all["data-dir"], all["logger"] = name, dataDir, "zap"
	all["heartbeat-interval"], all["election-timeout"] = fmt.Sprint(model.Heartbeat.Milliseconds()), fmt.Sprint(model.Election.Milliseconds())
	for _, key := range []string{"listen-metrics-urls", "listen-client-http-urls"} {
		var urls []string
		for _, raw := range list(model.All[key]) {
			u := address.ParseURL(raw)
			if !address.IsLocalURL(raw) {
				u.Host = net.JoinHostPort(addr, u.Port())
			}
			urls = append(urls, u.String())
		}
		if len(urls) > 0 {
			all[key] = strings.Join(urls, ",")
		}
	}
	if skip := model.All[skipPeerNames]; skip != "" {
		all[skipPeerNamesKey] = skip // see FileSettings
	}
	if token := model.All[authToken]; token != "" {
		all[authToken] = changeTokenFiles(token, func(option, _ string) string { return path.Join(issuer, "token-"+option+".pem") })
	}
	if ttl := model.All[authToken+"-ttl"]; ttl != "" {
		all[authToken+"-ttl"] = ttl
	}
	for key, file := range crlFiles {
		if model.All[key] != "" {
			all[key] = path.Join(issuer, file)
		}
	}
	clients, peers := schemeOf(model.ClientURLs), schemeOf(model.PeerURLs)
	all["advertise-client-urls"] = clients + "://" + net.JoinHostPort(addr, usualClientPort)
	all["listen-client-urls"] = all["advertise-client-urls"] + "," + clients + "://" + net.JoinHostPort("127.0.0.1", usualClientPort)
	all["initial-advertise-peer-urls"] = peers + "://" + net.JoinHostPort(addr, usualPeerPort)
	all["listen-peer-urls"] = all["initial-advertise-peer-urls"]
	s := Start{Name: name, DataDir: dataDir, Heartbeat: model.Heartbeat, Election: model.Election, All: all,
		ClientURLs: list(all["listen-client-urls"]), PeerURLs: list(all["listen-peer-urls"]), MetricsURLs: listMetricsURLs(all)}
	for _, x := range []struct{ section, scheme, pair, ca string }{{clientSection, clients, "server", pki.TrustFile}, {peerSection, peers, "peer", pki.PeerTrustFile}} {
		if x.scheme != "https" {
			continue
		}
		if model.All[x.section+"auto-tls"] == "true" {
			all[x.section+"auto-tls"] = "true"
			continue
		}
		all[x.section+"cert-file"], all[x.section+"key-file"] = path.Join(issuer, x.pair+".crt"), path.Join(issuer, x.pair+".key")
		for _, key := range []string{"trusted-ca-file", "client-cert-auth", "allowed-cn", "allowed-hostname", "skip-client-san-verification"} {
			if value, ok := model.All[x.section+key]; ok {
				all[x.section+key] = value
			}
		}
		if all[x.section+"trusted-ca-file"] != "" {
			all[x.section+"trusted-ca-file"] = path.Join(issuer, x.ca)
		}
	}
	if clients == "https" {
		s.CA, s.Cert, s.Key = path.Join(issuer, pki.TrustFile), all[clientSection+"cert-file"], all[clientSection+"key-file"]
	}
	return s
}

// ListenAt makes settings of NewStartSettings listen on another address than the one that they advertise.
func (s Start) ListenAt(advertised, own string) Start {
	s.All = maps.Clone(s.All)
	for key, value := range s.All {
		if strings.HasPrefix(key, "listen-") {
			s.All[key] = strings.ReplaceAll(value, "//"+net.JoinHostPort(advertised, ""), "//"+net.JoinHostPort(own, ""))
		}
	}
	s.ClientURLs, s.PeerURLs, s.MetricsURLs = list(s.All["listen-client-urls"]), list(s.All["listen-peer-urls"]), listMetricsURLs(s.All)
	return s
}

// schemeOf is https if one of the URLs has that scheme.
func schemeOf(urls []string) string {
	if slices.ContainsFunc(urls, func(u string) bool { return strings.HasPrefix(u, "https:") }) {
		return "https"
	}
	return "http"
}

// IssuedPair is a certificate that a new member needs.
type IssuedPair struct {
	Cert, Key string // files on its host
	CA        string // file on its host with the CA
	Issuer    string // file with the CA on the host of the other member
	// The other members may accept only certificates with one of these names.
	CommonName string
	Hostname   string
}

// firstName is the first value of a list in a setting.
func firstName(setting string) string {
	first, _, _ := strings.Cut(setting, ",")
	return first
}

// ListPairs lists the certificates that a member with settings of NewStartSettings needs.
func ListPairs(model, s Start) []IssuedPair {
	var out []IssuedPair
	dir := path.Dir(s.All[clientSection+"cert-file"])
	if cert := s.All[clientSection+"cert-file"]; cert != "" {
		out = append(out, IssuedPair{Cert: cert, Key: s.All[clientSection+"key-file"], Issuer: model.CA,
			CA:       cmp.Or(s.All[clientSection+"trusted-ca-file"], path.Join(dir, pki.TrustFile)),
			Hostname: firstName(model.All[clientSection+"allowed-hostname"])})
	}
	if cert := s.All[peerSection+"cert-file"]; cert != "" {
		ca := cmp.Or(model.All[peerSection+"trusted-ca-file"], model.CA)
		out = append(out, IssuedPair{Cert: cert, Key: s.All[peerSection+"key-file"], Issuer: ca,
			CA:         cmp.Or(s.All[peerSection+"trusted-ca-file"], path.Join(path.Dir(cert), pki.PeerTrustFile)),
			CommonName: firstName(model.All[peerSection+"allowed-cn"]), Hostname: firstName(model.All[peerSection+"allowed-hostname"])})
	}
	if len(out) == 2 && out[0].Cert == out[1].Cert && out[0].CA == out[1].CA { // One certificate must meet the demands of both.
		out[1].Hostname = cmp.Or(out[1].Hostname, out[0].Hostname)
		return out[1:]
	}
	return out
}

// ListNames lists the names and addresses for which the certificate of a member must be good.
func (p IssuedPair) ListNames(member, addr string) []string {
	names := []string{addr, "127.0.0.1", "::1", "localhost", member}
	if p.Hostname != "" {
		names = append(names, p.Hostname)
	}
	return names
}
