// Package cause says why an etcd member can't start, and what helps. One table serves doctor, status and
// the operations. It asks the member's files where they tell, and otherwise etcd's fatal line.
package cause

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Cause is why a member can't start. The zero Cause means that nothing was found.
type Cause struct {
	Kind Kind   // empty if etcd's line is not in the table
	Line string // what etcd itself said; empty if the cause is from the files alone
	// Path is the directory to blame, for ClosedParent.
	Path string `json:",omitempty"`
	// Installed and Needed are the versions of the etcd and of its data, for TooOld. Each is empty if it is unknown.
	Installed, Needed string `json:",omitempty"`

	// Setting names the settings or limits to blame with their files, such as "ETCD_CIPHER_SUITES in /etc/etcd.env".
	// If none could be singled out, Files names the files that have the member's settings. Only its host shows these.
	Setting, Files string `json:",omitempty"`
	// IsInUnit says that a change of them only counts once systemd has reloaded its units.
	IsInUnit bool `json:",omitempty"`
}

// IsFound tells whether anything is known.
func (c Cause) IsFound() bool { return c != Cause{} }

func (c Cause) row() row {
	all := table()
	if at := slices.IndexFunc(all, func(r row) bool { return r.kind == c.Kind }); at >= 0 {
		return all[at]
	}
	return row{}
}

// IsData tells whether the member can't continue with the data that it has. It needs that of another member.
func (c Cause) IsData() bool { return c.Kind != "" && c.row().fix == nil }

// IsDamage tells whether etcd can't even read the data, so that it is no base for a new cluster.
func (c Cause) IsDamage() bool { return c.row().damage }

// Subject is what etcd's line blames: the address that it can't listen on, the unknown flag without its dashes, or the variable that a flag
// shadows. It is empty for any other cause.
func (c Cause) Subject() string {
	if named := regexp.MustCompile(c.row().subject).FindStringSubmatch(c.Line); len(named) > 1 {
		return named[1]
	}
	return ""
}

// DeniesListing tells that etcd could not even look into its data directory.
func (c Cause) DeniesListing(dir string) bool {
	isOld := strings.HasSuffix(c.Line, "error listing data dir: "+dir) // etcd 3.4 doesn't say why
	return isOld || strings.HasSuffix(c.Line, "failed to list data directory: open "+dir+": permission denied")
}

// Denies tells that etcd could not list or create its data directory.
func (c Cause) Denies(dir string) bool {
	return c.DeniesListing(dir) || strings.Contains(c.Line, dir+": permission denied")
}

// FindDeniedData returns the path in or below some directories that etcd was not allowed to use, or nothing.
func (c Cause) FindDeniedData(dirs ...string) string {
	for _, dir := range dirs {
		named := regexp.MustCompile(`[ "(](` + regexp.QuoteMeta(dir) + `(?:/[^ :")]*)?)(?:[ :")]|$)`).FindStringSubmatch(c.Line)
		if strings.HasPrefix(dir, "/") && named != nil {
			return named[1]
		}
	}
	return ""
}

// String is the cause as a part of a sentence, with etcd's own words.
func (c Cause) String() string {
	switch {
	case c.Kind == "":
		return fmt.Sprintf("etcd says: %.4000s", c.Line)
	case c.Line == "":
		return c.describe()
	}
	return fmt.Sprintf("%s (etcd says: %.4000s)", c.describe(), c.Line)
}

func (c Cause) describe() string {
	if c.Installed != "" && c.Needed != "" {
		return fmt.Sprintf("%s: it is version %s, and the data needs %s", c.row().says, c.Installed, c.Needed)
	}
	if c.Setting != "" {
		return c.row().says + ": " + c.Setting
	}
	return strings.ReplaceAll(c.row().says, "{path}", c.Path)
}

// Fix lists what to do on the host before the member starts. It is
// empty if the cause is unknown, or in the data. user is the one that etcd runs as, if that is known.
func (c Cause) Fix(dataDir, user string) []lab.Advice {
	return slices.Concat(c.FixDir(dataDir, user), c.FixWithoutDir(dataDir, user))
}

// FixDir is the part of Fix that a separate WAL directory needs too.
func (c Cause) FixDir(dir, user string) []lab.Advice {
	if c.Kind != Permission {
		return nil
	}
	return []lab.Advice{proposeUnblocking(lab.ObjectOwner, cmp.Or(dir, "DATA-DIR"), user)} // An empty name would be the root directory.
}

// FixWithoutDir is Fix for a member whose data directory doesn't exist.
func (c Cause) FixWithoutDir(dataDir, user string) []lab.Advice {
	templates := c.row().fix
	if c.FindShadowed() != "" {
		templates = lab.Comments("keep either the variable or the flag, not both: {setting}")
	}
	names := strings.NewReplacer("{data}", lab.Quote([]string{dataDir}), "{user}", lab.Quote([]string{cmp.Or(user, "USER")}),
		"{setting}", c.nameSetting())
	fix := lab.FillAdvice(templates, names)
	for i, line := range fix {
		if line.Place == lab.PlaceNone {
			fix[i] = line.Does(lab.VerbUnblock, c.row().object)
		}
	}

	if c.Kind == ClosedParent {
		fix = append(fix, proposeUnblocking(lab.ObjectDirectory, c.Path))
	}
	if c.IsInUnit && fix != nil {
		fix = append(fix, proposeUnblocking(lab.ObjectUnits))
	}
	return fix
}

func proposeUnblocking(object lab.Object, args ...string) lab.Advice {
	return lab.Propose("", lab.Act{Verb: lab.VerbUnblock, Object: object, Args: args})
}

func (c Cause) nameSetting() string {
	what := "the setting that etcd names"
	if c.IsLimit() {
		what = "that limit"
	}
	if c.Files != "" {
		what += " in " + c.Files
	}
	return cmp.Or(c.Setting, what)
}

// FromLog finds the cause in the log of an etcd that has ended, or that runs and doesn't answer. Only its last
// run counts.
func FromLog(log string, running bool) Cause {
	if !running {
		log = cutNextRun(log)
	}
	messages, fatal := etcd.FindLastRun(log)
	if limit := findEnforcedLimit(messages); limit != "" && !running {
		return Cause{Kind: limit}
	}
	kind := matchFatal(log, messages, fatal)
	if kind == MemberList { // etcd says only before that why it could not ask the others
		isRefusal := func(line string) bool {
			return match(line, func(r row) []string { return r.waiting }) == PeerCertificate
		}
		if at := slices.IndexFunc(messages, isRefusal); at >= 0 {
			return Cause{Kind: PeerCertificate, Line: messages[at]}
		}
	}
	if !running && kind == TooOld {
		return Cause{Kind: kind, Line: fatal, Installed: FindLoggedVersion(log),
			Needed: findVersion(log, `"determined-cluster-version":"|determined cluster version: `)}
	}
	if !running && kind != "" {
		return Cause{Kind: kind, Line: fatal}
	}
	const recent = 100
	for _, line := range slices.Backward(messages[max(0, len(messages)-recent):]) {
		if kind = match(line, func(r row) []string { return r.waiting }); running && kind != "" {
			return Cause{Kind: kind, Line: line}
		}
		// etcd logs these as warnings, and goes on to shut down.
		if kind = match(line, func(r row) []string { return r.fatal }); !running && (kind == Removed || kind == BadSetting) {
			return Cause{Kind: kind, Line: line}
		}
	}
	if running {
		return Cause{}
	}
	return Cause{Line: fatal}
}

// matchFatal finds the kind of a fatal line, which may depend on the rest of the run.
func matchFatal(log string, messages []string, fatal string) Kind {
	kind := match(fatal, func(r row) []string { return r.fatal })
	isExhausted := kind == OpenFiles || kind == AddressSpace || kind == Threads
	switch {
	case isExhausted && !isStarting(messages): // Its load has used up the resource, and a start frees it.
		return ""
	case kind == "" && hasPanickedOnCiphers(log, fatal):
		return BadSetting
	}
	return kind
}

// FindLoggedVersion returns the version of the etcd that has last started in a log, or nothing.
func FindLoggedVersion(log string) string {
	return findVersion(log, `"etcd-version":"|"current-server-version":"|etcd Version: `)
}

// findVersion finds the last version that follows one of some labels.
func findVersion(log, labels string) string {
	all := regexp.MustCompile(`(?:`+labels+`)(\d+(?:\.\d+)+)`).FindAllStringSubmatch(log, -1)
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1][1]
}

func match(line string, parts func(row) []string) Kind {
	for _, r := range table() {
		if containsAny(line, parts(r)...) {
			return r.kind
		}
	}
	return ""
}

// Explain finds out why a member that doesn't run can't start. said is the result of FromLog. The files go
// first, because they are of now, and etcd may not have tried them yet.
func Explain(files datadir.DataFiles, log datadir.Log, said Cause) Cause {
	if said.Kind == TooOld && said.Needed == "" && files.Release != "" {
		said.Needed = versions.Minor(files.Release)
	}
	kind := fromFiles(files, log)
	switch {
	case kind == "":
		return said
	case said.Kind == kind || said.Kind == "":
		return Cause{Kind: kind, Line: said.Line}
	}
	return Cause{Kind: kind}
}

func fromFiles(files datadir.DataFiles, log datadir.Log) Kind {
	switch {
	case files.Damage != "":
		return DatabaseDamaged
	case files.Database && !files.WAL:
		return WALMissing
	case log.Damaged:
		return WALDamaged
	case files.WAL && files.IsBehind(log):
		return DatabaseBehind
	case len(files.Members()) == 1 && wouldIgnoreWrites(files, log):
		return WALBehind
	}
	return ""
}

// wouldIgnoreWrites is for an only member, to which no leader can send the entries that its WAL lacks. It skips new entries up to
// the index that its database has applied. The first of them is the empty entry of its election, which no client misses.
func wouldIgnoreWrites(files datadir.DataFiles, log datadir.Log) bool {
	const electionEntries = 1
	return files.IsAhead(log) && files.Applied > log.End.Index+electionEntries
}

// Ask reads what the etcd of a node has said, if it has ended by itself or still runs.
func Ask(ctx context.Context, m *lab.Node, state lab.ServiceState) (Cause, error) {
	isSignal := state.Exit != "" && !strings.HasPrefix(state.Exit, "exit ") && state.Exit != lab.ContainerEnded
	if !state.Running && isSignal {
		return Cause{}, nil
	}
	log, err := m.Etcd.Log(ctx, etcd.LogBytes)
	if err != nil {
		return Cause{}, fmt.Errorf("the log of etcd: %w", err)
	}
	return FromLog(string(log), state.Running), nil
}
