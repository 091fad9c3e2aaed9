package survey

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
)

// WALSegment is the room for one WAL file. A member has the one that it writes, and allocates the next one in advance.
const WALSegment = 64_000_000

// Demand is what a plan asks of a host. The zero Demand starts its member with the data that it has.
type Demand struct {
	Role Role

	// These are the bytes that the plan writes to the data directory, the WAL directory and etcdrill's own. Old data is only set aside,
	// so it frees nothing.
	Data, WAL, Uploads int64

	// Storage is the storage version of the data that the member gets, such as 3.6. It is empty before 3.6.
	Storage string
	// Joins is the version of the cluster that the member joins, such as 3.5. It is empty if there is none, or if it is unknown.
	Joins string
	// IsNewHost says that the host must have exactly that version. A member that rejoins may be in the middle of an upgrade.
	IsNewHost bool

	// Peers must accept its certificate. IsAlone says that it will have no peers at all.
	Peers   Records
	IsAlone bool
	// BringsFiles says that the plan installs certificates and settings, so the present ones don't count.
	BringsFiles bool
}

// Role is what a plan does with a host.
type Role int

// The roles.
const (
	Starts    Role = iota // its member is started
	Moves                 // its member gets other addresses and certificates, so only the binary counts, and room for uploads
	OnlyHelps             // it needs only room for uploads
)

// LackKind says what is lacking.
type LackKind string

// The kinds.
const (
	LackOfSpace       LackKind = "space"
	LackOfCAKey       LackKind = "CA key"
	LackOfCertificate LackKind = "certificate" // or of its key, or of another file that the settings name
	LackOfPort        LackKind = "port"
	LackOfBinary      LackKind = "binary"
	LackOfStart       LackKind = "start" // Something else keeps etcd from starting, or the host can't be read.
)

// Lack is something without which a plan can't finish.
type Lack struct {
	Kind LackKind
	Host string // empty if it concerns several
	What string // a sentence that names the host, without its last full stop
	// IsCertain is false if something could not be read. Such a lack refuses nothing.
	IsCertain bool
}

// Lacks is a list of them.
type Lacks []Lack

// Certain leaves out those that are only possible.
func (all Lacks) Certain() Lacks {
	return slices.DeleteFunc(slices.Clone(all), func(l Lack) bool { return !l.IsCertain })
}

// Possible lists those that could not be ruled out.
func (all Lacks) Possible() Lacks {
	return slices.DeleteFunc(slices.Clone(all), func(l Lack) bool { return l.IsCertain })
}

// Has tells whether a kind is certainly lacking.
func (all Lacks) Has(kind LackKind) bool {
	return slices.ContainsFunc(all, func(l Lack) bool { return l.Kind == kind && l.IsCertain })
}

// Refuse returns one *LackError with all that is certainly lacking, or nil.
func (all Lacks) Refuse(target lab.Target) error {
	var lines []string
	for _, l := range all.Certain() {
		lines = append(lines, l.What)
	}
	if len(lines) == 0 {
		return nil
	}

	text := lines[0]
	if len(lines) > 1 {
		text = "the plan could not finish, so fix all of this first:\n- " + strings.Join(lines, "\n- ")
	}
	given := target.Adopt.CAKeys
	switch {
	case !all.Has(LackOfCAKey) || target.Adopt.Direct == nil:
	case len(given) > 0:
		text += fmt.Sprintf(".\nThe key of that CA is not in %s. Give --ca-key once for each CA", lab.JoinAll(given))
	default:
		text += ".\nIf this machine has the CA key, add --ca-key FILE instead. The key stays here"
	}
	return &LackError{Lacks: all.Certain(), failure: &lab.Failure{What: text}}
}

// LackError is the refusal of a plan that can't finish. It wraps a *lab.Failure.
type LackError struct {
	Lacks   Lacks
	failure *lab.Failure
}

func (e *LackError) Error() string { return e.failure.Error() }

func (e *LackError) Unwrap() error { return e.failure }

// RequireFor is Require for the parts on which ListLacks relies.
func (s *Cluster) RequireFor(demands map[*Record]Demand) error {
	var own, ofPeers []need
	for _, r := range s.Records {
		d, isAsked := demands[r]
		switch {
		case !isAsked:
			continue
		case d.Role == Starts:
			own = append(own, need{part: Supplies, members: r.Name})
		case d.Role == Moves:
			own = append(own, need{part: Program, members: r.Name})
		}
		if d.Role != Starts && d.Uploads > 0 {
			own = append(own, need{part: UploadRoom, members: r.Name})
		}
		showsPeersCertificate := slices.ContainsFunc(r.Equipment.Pairs, func(p Pair) bool { return p.IsForPeers && p.Issuer == nil })
		for _, peer := range d.Peers {
			trust := need{part: PeerTrust, members: peer.Name}
			ofPeer, isAsked := demands[peer]
			hasSupplies := isAsked && ofPeer.Role == Starts
			if showsPeersCertificate && !hasSupplies && !slices.Contains(ofPeers, trust) {
				ofPeers = append(ofPeers, trust)
			}
		}
	}
	return cmp.Or(s.require(own...), s.require(ofPeers...))
}

// ListLacks compares the equipment of a host with what a plan asks of it. It does no I/O, see RequireFor.
func (r *Record) ListLacks(d Demand) Lacks {
	l := &lackList{Record: r, Demand: d}
	switch {
	case r.Unread != nil:
		l.doubt(LackOfStart, "whether %s has all that the plan needs is unknown: %s", r.Name, r.Unread.Why)
	case d.Role == OnlyHelps:
		l.checkDisks()
	case d.Role == Moves:
		l.checkDisks()
		l.checkBinary()
	default:
		l.checkDisks()
		l.checkBinary()
		if !d.BringsFiles {
			l.checkFiles()
		}
		l.checkPorts()
		l.checkNewWAL()
		l.checkObstacle()
	}
	return l.lacks
}

// lackList collects the lacks of one host.
type lackList struct {
	*Record
	Demand Demand
	lacks  Lacks
}

func (l *lackList) add(kind LackKind, format string, args ...any) {
	l.append(Lack{Kind: kind, Host: l.Name, What: fmt.Sprintf(format, args...), IsCertain: true})
}

func (l *lackList) doubt(kind LackKind, format string, args ...any) {
	l.append(Lack{Kind: kind, Host: l.Name, What: fmt.Sprintf(format, args...)})
}

// append says nothing twice, because clients and peers often share a certificate.
func (l *lackList) append(lack Lack) {
	if !slices.Contains(l.lacks, lack) {
		l.lacks = append(l.lacks, lack)
	}
}

// FindOldestMinor returns the version that these members run as a cluster. It is empty if that of one is unknown.
func (all Records) FindOldestMinor() string {
	var minors []string
	for _, r := range all {
		minors = append(minors, versions.Minor(r.Answer.Status.Version))
	}
	if len(minors) == 0 {
		return ""
	}
	return slices.MinFunc(minors, versions.Compare)
}

func (l *lackList) checkBinary() {
	binary, d := l.Equipment.Binary, l.Demand
	host := l.Name
	if binary.Source != "" {
		host = fmt.Sprintf("%s (whose etcd is copied to %s)", binary.Source, l.Name)
	}
	if binary.Defect != "" {
		l.add(LackOfBinary, "the etcd binary %s on %s %s. Install etcd there", binary.Path, host, binary.Defect)
		return
	}

	version := cmp.Or(binary.Version, l.Answer.Status.Version)
	minor := versions.Minor(version)
	switch {
	case version == "" && binary.Unknown != "":
		l.doubt(LackOfBinary, "the version of the etcd on %s is unknown: %s", host, binary.Unknown)
	case version == "":
	case d.Storage != "" && versions.Compare(minor, d.Storage) < 0:
		l.add(LackOfBinary, "the data has storage version %s, which etcd %s can't read. Install etcd %[1]s on %[3]s",
			d.Storage, version, host)
	case d.Joins == "":
	case d.IsNewHost && minor != d.Joins:
		l.add(LackOfBinary, "%s has etcd %s, but the cluster runs %s. Install etcd %[3]s there", host, version, d.Joins)
	case versions.Compare(minor, d.Joins) < 0:
		l.add(LackOfBinary, "%s has etcd %s, which can't join a cluster that runs %s. Install etcd %[3]s there", host, version, d.Joins)
	}
}

func (l *lackList) checkPorts() {
	for _, port := range l.Equipment.Ports {
		switch {
		case port.IsTaken:
			l.add(LackOfPort, "another process listens at %s on %s, and etcd needs that port. Stop that process", port.Address, l.Name)
		case port.Unknown != "":
			l.doubt(LackOfPort, "whether the port %s on %s is free is unknown: %s", port.Address, l.Name, port.Unknown)
		}
	}
}

// checkObstacle comes last, because it leaves out a cause that another lack has named.
func (l *lackList) checkObstacle() {
	obstacle := l.Equipment.Obstacle
	kind := LackOfStart
	switch obstacle.Kind {
	case cause.NoBinary:
		kind = LackOfBinary
	case cause.PortInUse:
		kind = LackOfPort
	case cause.Certificate:
		kind = LackOfCertificate
	}

	planMayFixIt := l.Demand.BringsFiles && kind != LackOfBinary
	switch {
	case obstacle.Unknown != "":
		l.doubt(kind, "how the last start of %s has ended is unknown: %s", l.Name, obstacle.Unknown)
	case !obstacle.IsFound(), l.lacks.Has(kind):
	case obstacle.IsCertain && !planMayFixIt:
		l.add(kind, "%s can't start, because %s. The command doctor says how to fix that", l.Name, obstacle.Cause)
	default:
		l.doubt(kind, "%s may not start. Its last start failed, because %s", l.Name, obstacle.Cause)
	}
}
