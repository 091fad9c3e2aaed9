// Package statedir finds the directory on this machine that has the backups and journals of an existing cluster.
//
// No single fact identifies a cluster. Host names are whatever people type. The cluster ID changes with each restore, is
// gone with the data, and is the same for all installations with default names. So each directory has a record of what
// was seen of its cluster, an [Identity]. A command compares what it sees now, a [Sighting], with these records, and
// adds it to the one that matches. Nothing is written to the hosts.
package statedir

import (
	"cmp"
	"slices"
	"strings"
)

// Identity is what is known of a cluster. It is the file cluster.json.
type Identity struct {
	Version int      `json:"version"`
	Unit    string   `json:"unit,omitempty"`
	IDs     []string `json:"ids,omitempty"`
	Members []Member `json:"members,omitempty"`
	// Peers are the addresses of its members for each other, without those on loopback. Routable says that they mean the
	// same on this machine: behind jump hosts and port-forwards, many networks have the same addresses.
	Peers    []string `json:"peers,omitempty"`
	Routable bool     `json:"routable,omitempty"`
	// Endpoints are the client addresses at which it was reached without ssh, and CA is a hash of what was trusted there.
	Endpoints []string `json:"endpoints,omitempty"`
	CA        string   `json:"ca,omitempty"`

	// MergedInto names the directory that has taken over the files of this one.
	MergedInto string `json:"mergedInto,omitempty"`
}

// Member is an etcd on a host.
type Member struct {
	Place   string `json:"place"`             // how ssh reaches the host
	Machine string `json:"machine,omitempty"` // a hash of its machine ID, which clones may share
	// Traits tell such clones apart: the host's addresses, the peer address, the birth of the data. One must be the same.
	Traits  []string `json:"traits,omitempty"`
	Service string   `json:"service,omitempty"` // unit, manifest or container
	DataDir string   `json:"dataDir,omitempty"`
	HasData bool     `json:"hasData,omitempty"`
}

// Sighting is what one command sees of a cluster.
type Sighting struct {
	Identity
	Places    []string   // of all hosts that were typed, also those that can't be read
	Vacated   []string   // of those that were read, and have no member
	UnitTyped bool       // otherwise the cluster is the default one of its hosts
	Others    []Sighting // the other clusters on these hosts
}

func (m Member) isOnOtherMachine(known Member) bool {
	return m.Machine != "" && known.Machine != "" && m.Machine != known.Machine
}

// hasReplaced tells that another installation is now where a known member was. A reinstalled host without data is none.
func (m Member) hasReplaced(known Member) bool {
	return m.Place == known.Place && m.isOnOtherMachine(known) && m.HasData
}

func (m Member) is(known Member) bool {
	sameEtcd := isSame(m.Service, known.Service) || isSame(m.DataDir, known.DataDir)
	if !sameEtcd || m.hasReplaced(known) {
		return false
	}
	return m.Place == known.Place || isSame(m.Machine, known.Machine) && overlap(m.Traits, known.Traits)
}

func isSame(a, b string) bool { return a != "" && a == b }

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool { return slices.Contains(b, x) })
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// evidence says how well a sighting matches a record.
type evidence int

const (
	none         evidence = iota
	hostsAlone            // no member can be seen, but these hosts had one in some unit
	hostsAndUnit          // the same, in the unit that is meant
	members               // the same members, with a new cluster ID or without data
	membersAndID
)

func (s Sighting) compare(known Identity) evidence {
	switch {
	case len(s.Endpoints) > 0:
		return s.compareEndpoints(known)
	case len(s.Members) == 0:
		return s.compareHosts(known)
	}

	matched, matchedWithData, knownWithData := 0, 0, 0
	for _, k := range known.Members {
		found := slices.ContainsFunc(s.Members, func(m Member) bool { return m.is(k) })
		if found {
			matched++
		}
		if k.HasData {
			knownWithData++
		}
		if found && k.HasData {
			matchedWithData++
		}
	}
	related := matched > 0 || s.sharesPeers(known) && !s.hasReplaced(known)

	switch {
	case !related:
		return none
	case overlap(s.IDs, known.IDs):
		return membersAndID
	case len(s.IDs) == 0, knownWithData == 0:
		return members
	case matchedWithData == len(s.Members), 2*matchedWithData > knownWithData:
		return members // it was restored. Fewer may be old hosts that now serve another cluster
	}
	return none
}

func (s Sighting) sharesPeers(known Identity) bool {
	return s.Routable && known.Routable && overlap(s.Peers, known.Peers)
}

func (s Sighting) hasReplaced(known Identity) bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool { return slices.ContainsFunc(known.Members, m.hasReplaced) })
}

func (s Sighting) compareHosts(known Identity) evidence {
	switch {
	case !slices.ContainsFunc(known.Members, func(m Member) bool { return slices.Contains(s.Places, m.Place) }):
		return none
	case s.Unit == known.Unit:
		return hostsAndUnit
	case s.UnitTyped:
		return none
	}
	return hostsAlone
}

func (s Sighting) compareEndpoints(known Identity) evidence {
	if !overlap(s.IDs, known.IDs) {
		hasOnlyKnownPeers := len(union(s.Peers, known.Peers)) == len(known.Peers)
		if s.sharesPeers(known) && hasOnlyKnownPeers {
			return members
		}
		return none
	}

	sameWay := overlap(s.Endpoints, known.Endpoints)
	if s.isForwarded() && known.isForwarded() { // its local port may be another one each time
		sameWay = s.CA == known.CA && (sameWay || overlap(s.Peers, known.Peers))
	}
	if sameWay || s.sharesPeers(known) {
		return membersAndID
	}
	return none
}

func (id Identity) isForwarded() bool {
	return slices.ContainsFunc(id.Endpoints, func(e string) bool { return strings.HasPrefix(e, "localhost:") })
}

// learn adds newer knowledge.
func (id *Identity) learn(newer Identity) {
	id.Unit = cmp.Or(newer.Unit, id.Unit)
	id.CA = cmp.Or(newer.CA, id.CA)
	id.IDs = union(id.IDs, newer.IDs)
	id.Endpoints = union(id.Endpoints, newer.Endpoints)
	if len(newer.Peers) > 0 {
		id.Peers = newer.Peers
		id.Routable = newer.Routable
	}

	id.Members = slices.DeleteFunc(id.Members, func(known Member) bool {
		return slices.ContainsFunc(newer.Members, func(m Member) bool { return m.Place == known.Place || m.is(known) })
	})
	id.Members = append(id.Members, newer.Members...)
}
