package settings

import (
	"cmp"
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

// Names has the name of a member and that of its host.
type Names struct{ Member, Host string }

// NameLikePeers names the member on a host as its peers are named: after their hosts, such as etcd-HOST, or with the next number.
// Otherwise it gets the name of its host. taken has the names of all members, also of those that are lost.
func NameLikePeers(peers []Names, taken []string, host string) string {
	prefix, suffix, hasHost := strings.Cut(peers[0].Member, peers[0].Host)
	if hasHost && peers[0].Host != "" && !slices.ContainsFunc(peers, func(p Names) bool { return p.Member != prefix+p.Host+suffix }) {
		return prefix + host + suffix
	}

	first := numbered.FindStringSubmatch(peers[0].Member)
	highest := 0
	for _, name := range taken {
		parts := numbered.FindStringSubmatch(name)
		if first == nil || parts == nil || parts[1] != first[1] {
			continue
		}
		number, _ := strconv.Atoi(parts[2]) // The pattern allows only a few digits.
		highest = max(highest, number)
	}
	if first == nil || slices.ContainsFunc(peers, func(p Names) bool { return !strings.HasPrefix(p.Member, first[1]) }) {
		return host
	}
	next := strconv.Itoa(highest + 1)
	return first[1] + strings.Repeat("0", max(0, len(first[2])-len(next))) + next
}

var numbered = regexp.MustCompile(`^(.*\D)(\d{1,3})$`)

// RenameIn replaces the names of one member in a path by those of another, as in /etc/ssl/member-HOST.pem.
func RenameIn(file string, from, to Names) string {
	var names []string
	for _, name := range []string{from.Member, from.Host} {
		if name != "" && name != "etcd" && name != "default" { // Those are in the paths of all members.
			names = append(names, regexp.QuoteMeta(name))
		}
	}
	if len(names) == 0 {
		return file
	}
	return regexp.MustCompile(`\b(`+strings.Join(names, "|")+`)\b`).ReplaceAllStringFunc(file, func(name string) string {
		if name == from.Member {
			return to.Member
		}
		return to.Host
	})
}

// LikePeer is NewStart for a member that also gets the ports and paths of its peer.
func LikePeer(peer Start, from, to Names, addr string) (Start, error) {
	all := peer.ChangePaths(func(file string) string { return RenameIn(file, from, to) })
	maps.DeleteFunc(all, func(key, _ string) bool {
		// The one pair that the member gets serves both ways.
		isSecondPair := strings.HasSuffix(key, "/client-cert-file") || strings.HasSuffix(key, "/client-key-file")
		return IsForFirstStart(key) || key == ForceNewCluster || isSecondPair
	})
	all["name"] = to.Member
	all["initial-cluster-state"] = StateExisting

	usual := NewStart(peer, to.Member, addr, "", "").All
	advertised := list(peer.All["advertise-client-urls"] + "," + peer.All["initial-advertise-peer-urls"])
	isReachable := len(advertised) > 1 && !slices.ContainsFunc(advertised, address.IsLocalURL)
	for key, value := range usual {
		switch {
		case !strings.HasSuffix(key, "-urls"):
		case isReachable && peer.All[key] != "":
			all[key] = moveURLs(peer.All[key], addr, strings.HasPrefix(key, "listen-"))
		default:
			all[key] = value
		}
	}

	s, err := Complete(all, "/")
	if s.Cert != "" {
		s.CA = cmp.Or(s.CA, path.Join(path.Dir(s.Cert), pki.TrustFile))
	}
	return s, err
}

// moveURLs gives another address to those URLs that name a host.
func moveURLs(urls, addr string, areListeners bool) string {
	var moved []string
	for _, raw := range list(urls) {
		u := address.ParseURL(raw)
		fitsAnyHost := address.IsLocalURL(raw) || net.ParseIP(u.Hostname()).IsUnspecified()
		if strings.HasPrefix(u.Scheme, "http") && (!areListeners || !fitsAnyHost) {
			u.Host = net.JoinHostPort(addr, u.Port())
			raw = u.String()
		}
		if !slices.Contains(moved, raw) {
			moved = append(moved, raw)
		}
	}
	return strings.Join(moved, ",")
}

// ListSecretFiles lists the certificates, keys and revocation lists that a member reads.
func ListSecretFiles(s Start) []string {
	notSecret := []string{s.Config, s.All["data-dir"], s.All["wal-dir"]}
	files := slices.DeleteFunc(append(s.ListPaths(), s.CA), func(file string) bool { return file == "" || slices.Contains(notSecret, file) })
	slices.Sort(files)
	return slices.Compact(files)
}

// HasIssuablePairs tells that ListPairs names each file of the member: no certificate is shared by listeners with different CA files.
func (s Start) HasIssuablePairs() bool {
	pairs := ListPairs(s, s)
	return len(pairs) < 2 || pairs[0].Cert != pairs[1].Cert
}
