package lab

import (
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"
)

// RoundTrips are the distances between sites. A key is a pair such as east-west, one site for its distance to all others,
// or "all". The most specific one counts.
type RoundTrips map[string]time.Duration

const (
	maxRoundTrip = 10 * time.Second
	allSites     = "all"
)

var siteName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]{0,30}$`)

// listKeys returns the keys that name a pair of sites.
func (r RoundTrips) listKeys(a, b string) []string {
	var keys []string
	for _, separator := range []string{"-", " ", ",", ", ", "/", " - ", "<->", " <-> ", " to "} {
		keys = append(keys, a+separator+b, b+separator+a)
	}
	return slices.DeleteFunc(keys, func(key string) bool {
		_, isGiven := r[key]
		return !isGiven
	})
}

func (r RoundTrips) between(a, b string) (_ time.Duration, isGiven bool) {
	if a == b {
		return 0, false
	}
	if keys := r.listKeys(a, b); len(keys) > 0 {
		return r[keys[0]], true
	}
	ofA, hasA := r[a]
	ofB, hasB := r[b]
	if hasA || hasB {
		return max(ofA, ofB), true
	}
	trip, isGiven := r[allSites]
	return trip, isGiven
}

// SiteNames lists the sites in alphabetical order.
func (s *Spec) SiteNames() []string { return slices.Sorted(maps.Keys(s.Sites)) }

// SiteOf returns the site of a node, or "" if it has none.
func (s *Spec) SiteOf(node string) string {
	for site, nodes := range s.Sites {
		if slices.Contains(nodes, node) {
			return site
		}
	}
	return ""
}

// RoundTrip is what the lab adds to a message from one node to another and back, without any fault.
func (s *Spec) RoundTrip(a, b string) time.Duration {
	if len(s.RoundTrips) == 0 && s.Origin != nil {
		return s.Origin.RoundTrips[a][b]
	}
	trip, _ := s.RoundTrips.between(s.SiteOf(a), s.SiteOf(b))
	return trip
}

// expandSites replaces each site in a selector by its members, or by its spare nodes if it has no member.
func (s *Spec) expandSites(selector string, look []Status) string {
	isSpare := func(node string) bool {
		status, _ := FindStatus(look, node)
		return status.Absent
	}
	var names []string
	for word := range strings.SplitSeq(selector, ",") {
		word = strings.TrimSpace(word)
		nodes, isSite := s.Sites[word]
		if !isSite {
			nodes = []string{word}
		}
		if members := slices.DeleteFunc(slices.Clone(nodes), isSpare); len(members) > 0 {
			nodes = members
		}
		for _, node := range nodes {
			if !slices.Contains(names, node) {
				names = append(names, node)
			}
		}
	}
	return strings.Join(names, ",")
}

// ResolveSelector is the function of that name for a lab that may have sites.
func (s *Spec) ResolveSelector(selector string, look []Status, r *rand.Rand) ([]string, error) {
	if len(s.Sites) > 0 {
		selector = s.expandSites(selector, look)
	}
	return ResolveSelector(selector, look, r)
}

func (s *Spec) checkSites() error {
	if len(s.RoundTrips) > 0 && len(s.Sites) < 2 {
		return KeyErrorf("{round-trips}: expected with at least two {sites}")
	}
	if len(s.Sites) == 0 {
		return nil
	}
	var nodes []string
	for _, n := range s.PlanNodes() {
		if n.HasEtcd() {
			nodes = append(nodes, n.Name)
		}
	}

	placed := map[string]string{}
	for _, site := range s.SiteNames() {
		if err := s.checkSiteName(site); err != nil {
			return err
		}
		for _, node := range s.Sites[site] {
			switch {
			case !slices.Contains(nodes, node):
				return KeyErrorf("{sites}: %s: there is no member %q: the lab has %s. See {members}", site, node, JoinAll(nodes))
			case placed[node] != "":
				return KeyErrorf("{sites}: %s is listed twice, in %s and in %s", node, placed[node], site)
			}
			placed[node] = site
		}
	}
	for _, node := range nodes {
		if placed[node] == "" {
			return KeyErrorf("{sites}: %s is in no site. Each member and spare needs one", node)
		}
	}

	if len(s.RoundTrips) == 0 {
		return nil
	}
	if err := s.checkRoundTrips(); err != nil {
		return err
	}
	return s.checkElectable(nodes[:s.Members])
}

func (s *Spec) checkSiteName(site string) error {
	taken := slices.Concat(SelectorNames(), s.NodeNames(), []string{SelectApps, SelectServing})
	switch {
	case !siteName.MatchString(site):
		return KeyErrorf("{sites}: %q: expected a short name of letters, digits and dashes, such as eu-west", site)
	case slices.Contains(taken, site):
		return KeyErrorf("{sites}: %q already names a node or a selector: choose another name", site)
	case len(s.Sites[site]) == 0:
		return KeyErrorf("{sites}: %s has no members", site)
	}
	return nil
}

func (s *Spec) checkRoundTrips() error {
	if s.Leased {
		return KeyErrorf("{round-trips}: not possible with {leased-addresses}, whose links can't be slowed")
	}
	sites := s.SiteNames()
	known := append(s.SiteNames(), allSites)
	missing := ""
	for i, a := range sites {
		for _, b := range sites[i+1:] {
			keys := s.RoundTrips.listKeys(a, b)
			if slices.ContainsFunc(keys, func(key string) bool { return s.RoundTrips[key] != s.RoundTrips[keys[0]] }) {
				return KeyErrorf("{round-trips}: %s are the same round trip. Remove one", JoinAll(keys))
			}
			if _, isGiven := s.RoundTrips.between(a, b); !isGiven {
				missing = a + "-" + b
			}
			known = append(known, keys...)
		}
	}

	for _, key := range slices.Sorted(maps.Keys(s.RoundTrips)) {
		switch {
		case !slices.Contains(known, key):
			return KeyErrorf("{round-trips}: %q: expected two sites such as %s-%s, one site, or all", key, sites[0], sites[1])
		case s.RoundTrips[key] > s.Long(maxRoundTrip):
			return KeyErrorf("{round-trips}: %s: expected at most %s", key, maxRoundTrip)
		}
	}
	if missing != "" {
		return KeyErrorf("{round-trips}: %s is missing. Write 0ms if they are close", missing)
	}
	return nil
}

// checkElectable refuses a cluster that would never start. A candidate waits less than two election timeouts for its votes.
func (s *Spec) checkElectable(members []string) error {
	for _, candidate := range members {
		votes := 0
		for _, voter := range members {
			if s.RoundTrip(candidate, voter) < 2*s.Election {
				votes++
			}
		}
		if votes >= Quorum(len(members)) {
			return nil
		}
	}
	return KeyErrorf("{election}: %s: no votes would arrive in time with these {round-trips}. etcd advises ten round trips", s.Election)
}
