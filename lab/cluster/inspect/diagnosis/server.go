package diagnosis

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/knownbugs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// explainServer says what is wrong with one server, and what helps.
func (c *cluster) explainServer(s server) []Finding {
	name := "etcd"
	if len(s.host.Servers) > 1 {
		name = c.label
	}
	f := c.explainRunning(s, name)
	if s.PID == 0 {
		f = c.explainStopped(s, name)
	}
	if f.What == "" {
		return nil
	}

	f.Remedy.Cause = s.Cause.Kind
	f.Remedy.Failed = s.PID == 0 && s.HasFailed() && (s.Cause.Kind == "" && !s.CauseIsGone || s.Cause.IsDamage())
	f.Remedy.Alone = s.Only != ""
	f.Remedy.Before = s.fixCause()
	startsByItself := f.Remedy.Kind == Start && (s.Restarting || s.Supervision.Retries)
	switch {
	case !s.isCauseGone():
	case startsByItself: // its log is recent, and its next start is the better test
		f.Remedy.Before = s.fixWithDirs()
		f.Fix = f.Remedy.Before
		f = f.adding(s.adviseStart()...)
	case s.Cause.Kind == "":
		f.What += ". Its settings have changed since"
	default:
		f.What += ". That seems to be fixed by now"
	}
	switch {
	case c.serves:
	case f.Remedy.Before != nil:
		f.rank = stoppedUnits // it is a cause of the lost quorum
	default:
		f.Remedy.Kind = ByHand // the remedy of the quorum comes first
	}
	return []Finding{f}
}

// isCauseGone adds what only the links show: that the peers accept a stopped member by now.
func (s server) isCauseGone() bool {
	if s.CauseIsGone {
		return true
	}
	wasRefused := s.PID == 0 && s.Cause.Kind == cause.PeerCertificate
	isAccepted := len(s.Links) > 0 && !slices.ContainsFunc(s.Links, func(l survey.Link) bool { return l.Failed != "" })
	return wasRefused && isAccepted
}

// fixCause lists what a person must still do on the host before the server can start.
func (s server) fixCause() []lab.Advice {
	hasNoData := s.DataState() == survey.NoData
	switch {
	case s.isCauseGone():
		return nil
	case hasNoData && s.Cause.Kind == cause.Permission && s.Cause.Denies(s.DataDir): // the repair that gives it data creates that directory
		return nil
	case s.Cause.Kind == cause.Permission && s.WALDir != "" && s.Cause.Denies(survey.NewWALDir(s.WALDir)):
		return unblock(lab.ObjectDisk, survey.AdviseWALParent(s.WALDir, s.User))
	case hasNoData && !s.HasDir:
		return s.Cause.FixWithoutDir(s.DataDir, s.User)
	}
	return s.fixWithDirs()
}

func (s server) fixWithDirs() []lab.Advice {
	fix := s.Cause.Fix(s.DataDir, s.User)
	if s.Stored.WAL && s.WALDir != "" && !strings.HasPrefix(s.WALDir, s.DataDir+"/") {
		return slices.Concat(s.Cause.FixDir(s.WALDir, s.User), fix)
	}
	return fix
}

func (s server) newFinding(urgency Urgency, what string, fix ...lab.Advice) Finding {
	return newFinding(urgency, s.host.Name, what, fix, memberDown).with(ByHand)
}

func (c *cluster) explainStopped(s server, name string) Finding {
	stopped := fmt.Sprintf("%s is not running (%s)", name, s.By())
	because := stopped + ", because " + s.Cause.String()
	log := quoteLog(cmp.Or(s.Cause.Line, s.Last))
	if s.Cause.Kind != "" && s.Cause.Kind != cause.Removed {
		log = ". It can't start, because " + s.Cause.String()
	}
	if s.isCauseGone() {
		log = ". Its last start failed, because " + s.Cause.String()
	}
	hostFix := s.fixCause()
	start := append(s.adviseLook(), propose(lab.VerbStart, ""))
	listed, isListed := s.FindListed(c.members)
	hasList := c.serves && len(c.members) > 0

	switch {
	case s.Starting && !s.Restarting:
		return s.newFinding(Unknown, fmt.Sprintf("%s (%s) is active, but no etcd process was found", name, s.By()),
			s.adviseLook()...)
	case s.Unmounted != "": // the hazard says so
		return Finding{}
	case slices.ContainsFunc(s.host.Notes, func(n found.Note) bool { return n.Blocks }): // explainNotes says so
		return Finding{}
	case s.Problem != "":
		return s.newFinding(Now, stopped+", and its settings can't be read: "+s.Problem+log, s.adviseLook()...)
	case s.Only != "":
		what := fmt.Sprintf("%s, and has %s that the cluster never had. Don't start it: it would lose them", stopped, s.Only)
		return s.newFinding(Now, what, s.adviseRecover()...).with(Rebuild)
	case hasList && !isListed:
		retire := "disable its unit or remove its manifest"
		if s.Supervision.NoShell {
			retire = "remove it from " + s.Supervision.Definition
		}
		fix := append(lab.Comments("if that was meant, "+retire+". If not, it must join again"), s.adviseRebuild(true)...)
		return s.newFinding(Now, stopped+", and its member was removed from the cluster"+log, fix...).with(Join)
	case s.Data == survey.Missing && s.Cause.Kind == cause.PeerCertificate && !s.isCauseGone(): // a new member would be refused too
		return s.newFinding(Now, because, hostFix...)
	case s.Data == survey.Missing:
		return s.newFinding(Now, stopped+", and there is no data in "+s.DataDir+log, append(hostFix, c.adviseSearch(s)...)...).with(Rebuild)
	case hasList && s.Member != "" && listed.HexID() != s.Member:
		what := stopped + ", and has the data of a member that was removed from the cluster" + log
		return s.newFinding(Now, what, append(hostFix, s.adviseRebuild(true)...)...).with(Rebuild)
	case s.Cause.IsData():
		return s.newFinding(Now, because, append(s.adviseRebuild(c.serves), c.adviseFreshStart(s)...)...).with(Rebuild)
	case len(s.FindHazards()) > 0 || s.Split != nil: // no start is advised
		return s.newFinding(Now, stopped+log, hostFix...)
	case c.survey.Uncompared[s.key()] != "":
		what := stopped + ". It may have writes that the cluster never had: " + c.survey.Uncompared[s.key()] + log
		return s.newFinding(Now, what, append(hostFix, lab.Comment("a start would lose such writes, so copy "+s.DataDir+" first"))...)
	case s.Cause.Kind == cause.ClosedParent: // nobody has seen yet whether etcd may use what is below
		return s.newFinding(Now, because, append(hostFix, lab.Comment("then run etcdrill again"))...).with(Start)
	case hostFix != nil:
		return s.newFinding(Now, because, hostFix...).with(Start).adding(s.adviseStart()...)
	case s.HasFailed() && !s.isCauseGone():
		return s.newFinding(Now, stopped+", for a reason that etcdrill doesn't know"+log).with(ReadLog).adding(start...)
	case s.Data != survey.Present:
		check := lab.Comment("etcdrill could not find out where its data is. Check before you start it")
		return s.newFinding(Now, stopped+log, check).with(Start).adding(start...)
	}
	return s.newFinding(Now, stopped+log).with(Start).adding(start...)
}

// adviseFreshStart is for an only member whose files are those of a crash in its very first start (etcd#16596).
func (c *cluster) adviseFreshStart(s server) []lab.Advice {
	const newDatabase = 16 << 10 // The first transaction enlarges it.
	isAlone := len(c.servers) == 1 && len(s.Configured) <= 1
	hasNewDatabase := s.Stored.Size > 0 && s.Stored.Size <= newDatabase
	if !isAlone || s.Stored.WAL || !hasNewDatabase {
		return nil
	}
	choice := lab.Comment("it has no WAL and the smallest database, as after a crash in its first start. Only if it never held keys:")
	fresh := lab.Comment("stop etcd, move " + s.DataDir + "/member to another place, and start etcd")
	return []lab.Advice{choice.Does(lab.VerbGiveUp, "", s.host.Name), fresh.Does(lab.VerbStart, "")}
}

// adviseSearch is for a server without data.
func (c *cluster) adviseSearch(s server) []lab.Advice {
	for _, x := range s.Copies {
		if !c.serves && !x.InUse && !x.IsKept() && path.Base(x.Member) == "member" && x.Files.Revision > 1 {
			return lab.Comments(path.Dir(x.Member) + " has data of this cluster. If it is this member's, set data-dir to that directory")
		}
	}
	look := query("findmnt", "--target", s.DataDir)
	if !s.HasDir { // findmnt would fail without a word.
		look = query("df", "-h")
	}
	fix := []lab.Advice{lab.Comment("find its data before you start it: is the disk mounted? Was another directory used before?"),
		look, lab.Comment("an etcd without data could bootstrap an empty cluster")}
	if s.Supervision.NoShell {
		fix = lab.Comments("has it got a new volume? If the old one still exists, give it that again")
	}
	if c.serves {
		return slices.Concat(fix, lab.Comments("let it join again only if its data is lost"), s.adviseRebuild(true))
	}
	return fix
}

func (c *cluster) explainRunning(s server, name string) Finding {
	a := s.Answer
	running := name + " is running"
	isIdentified := s.Supervision.Service != "" && s.Problem == ""
	if s.PID > 0 && !isIdentified { // The number keeps equal findings of several hosts apart.
		running += fmt.Sprint(" as process ", s.PID)
	}
	_, isListed := s.FindListed(c.members)

	switch {
	case s.Only != "":
		what := fmt.Sprintf("%s has %s that the cluster never had, so it can't follow the leader", name, s.Only)
		return s.newFinding(Now, what, s.adviseRecover()...).with(Rebuild)
	case s.NewWAL:
		what := name + " was started without its WAL, and ignores writes: its database is ahead of the new WAL in " + s.WALDir
		return s.newFinding(Now, what, lab.Comment("keep its database, which has the keys. "+
			"Stop etcd, move that WAL aside, and run etcdrill again").Does(lab.VerbStop, ""))
	case s.Cause.Kind == cause.PeerCertificate && s.failsBelowTLS(): // that line of its log is an old one
		return s.explainWaiting(running)
	case s.Cause.Kind == cause.PeerCertificate && c.refusesOnlyUs(s):
		return c.explainRefusal(s, name, running)
	case s.Cause.Kind != "":
		return c.explainNotWorking(s, running)
	case s.Problem != "":
		return explainUnread(s, running)
	case s.Pressure.CPU.Frozen:
		return s.newFinding(Now, running+", but a signal has stopped it", propose(lab.VerbStart, lab.ObjectProcess))
	case c.serves && len(c.members) > 0 && !isListed && !a.Serves() && (a.Status.Up || s.isOnReadHost()):
		return s.explainRemoved(running)
	case a.Health == survey.Sick && !a.Status.Up:
		return s.newFinding(Now, name+" reports that it is unhealthy", lab.Comment("with --user, etcdrill can tell why"),
			lab.Query(s.Etcdctl()+" alarm list"))
	case a.Status.Up, a.Health != "":
		return Finding{}
	}
	return c.explainRefusal(s, name, running)
}

// refusesOnlyUs tells that the TLS errors in a server's log may be those of etcdrill's own attempts to connect.
func (c *cluster) refusesOnlyUs(s server) bool {
	hasOtherCause := len(s.BrokenLinks()) > 0 || slices.ContainsFunc(s.host.Certificates, c.hasExpired)
	return s.Answer.Refusal == etcd.NeedsClient && !hasOtherCause
}

// explainNotWorking moves etcd's own words to Detail if the host's expired certificate says more. They differ from host to host.
func (c *cluster) explainNotWorking(s server, running string) Finding {
	because := running + " but not working, because "
	f := s.newFinding(Now, because+s.Cause.String(), s.fixCause()...).with(Restart)
	if s.Cause.Kind == cause.PeerCertificate && slices.ContainsFunc(s.host.Certificates, c.hasExpired) {
		f.Detail = f.What
		f.What = because + cause.Cause{Kind: s.Cause.Kind}.String()
	}
	return f
}

// explainRemoved is about a server that has not yet heard of its removal. It may still answer reads with old data.
func (s server) explainRemoved(running string) Finding {
	what := running + ", but its member was removed from the cluster. It ends by itself once another member tells it so"
	staysStopped := s.isOnReadHost() && !s.Supervision.Retries && !s.Restriction().NoReconfigure
	if !staysStopped {
		return s.newFinding(Now, what, lab.Comment("stop it, and run etcdrill again").Does(lab.VerbStop, ""))
	}
	f := s.newFinding(Now, what, Recover()).with(Join)
	f.Remedy.StillRuns = true
	return f
}

// explainUnread is about a server of which something could not be read.
func explainUnread(s server, running string) Finding {
	switch {
	case s.hasOnlyClientPort() && s.Lost:
		what := "it is down or cut off: it doesn't answer here, and the members that do have no connection to it"
		return s.newFinding(Now, what, lab.Comment("check its process or its Pod, and its log"))
	case s.hasOnlyClientPort():
		return newFinding(Unknown, "", s.Problem, nil, unreachable) // the problem has the next step
	case s.PID == survey.SomePID:
		return s.newFinding(Unknown, "etcd does not answer, and its host can't tell why: "+s.Problem,
			lab.Comment("check the host's power and network"))
	}
	what := running + ", but its settings are unknown, so it could not be queried: " + s.Problem
	return s.newFinding(Unknown, what, lab.Comment("log in as root, or as a user that may use sudo"))
}

func (c *cluster) explainRefusal(s server, name, running string) Finding {
	switch a := s.Answer; a.Refusal {
	case etcd.NeedsLogin:
		what := name + " is running but requires a user and password, so its state is unknown"
		return s.newFinding(Unknown, what, lab.Query(s.Etcdctl()+" endpoint status"))
	case etcd.NeedsClient:
		what := name + " is running but accepts none of the client certificates on its host, so its state is unknown: " + a.Why
		return s.newFinding(Unknown, what, lab.Comment("query it with a certificate signed by the CA in "+s.HostPath(s.Settings.CA)+":"),
			lab.Query(lab.Quote([]string{"etcdctl", "--endpoints=" + a.URL})+" --cacert=CA --cert=CERTIFICATE --key=KEY endpoint status"),
			lab.Comment("etcdrill takes such a certificate with --cert and --key, by its paths on the hosts"))
	case etcd.ClosedPort:
		return s.newFinding(Now, "nothing is listening on "+a.URL, lab.Comment("it may have just started. Otherwise, check its log"))
	case etcd.NoAnswer:
		if len(s.BrokenLinks()) > 0 {
			return s.explainWaiting(running)
		}
		f := s.newFinding(Now, running+" and does not answer at "+a.URL,
			lab.Comment("without a quorum, it may be waiting for the other members. Otherwise, check its disk and its log"))
		if c.serves || c.complete && len(c.voters) == 1 {
			f.Fix = lab.Comments("check its disk and its log")
		}
		if isUnknown(&s.Record) && !c.serves {
			f.Urgency = Unknown
			f.What += ". etcdrill can't tell whether it is only slow"
		}
		return f.with(ReadLog)
	}
	return s.newFinding(Unknown, running+" but could not be queried: "+s.Answer.Why, lab.Query(s.Etcdctl()+" endpoint status"))
}

// explainHazards says what harm the next start of a server would do.
func (c *cluster) explainHazards(s server) []Finding {
	if s.Volatile.Why != "" {
		return []Finding{c.explainVolatile(s)}
	}
	urgency := Soon
	if s.PID == 0 {
		urgency = Now
	}

	var out []Finding
	if s.NextStart.WALDamage != "" {
		out = append(out, c.explainWALDamage(s))
	}
	if problem := s.NextStart.Problem; problem != "" && s.Data != survey.Missing {
		out = append(out, s.newFinding(urgency, "the next start of etcd would fail: "+problem, lab.Comment("correct that before it restarts")))
	}
	for _, h := range s.FindHazards() {
		if s.PID == 0 && h.Effect == settings.FoundsCluster {
			continue // explainServer says that it has no data
		}
		f := newFinding(urgency, s.host.Name, "the next start of etcd would "+h.What, unblock("", h.Fix), memberDown)
		if h.LacksDisk && s.PID != 0 {
			f = c.explainRunningUnmounted(s, f)
		}
		out = append(out, f)
	}
	return out
}

// explainRunningUnmounted adds to that hazard that the server already runs on other data than its disk has. It advises
// no start, because nobody has seen yet whether the data on that disk fits the WAL and the other members.
func (c *cluster) explainRunningUnmounted(s server, f Finding) Finding {
	hasDisk := func(other server) bool { return other.Unmounted == "" }
	if c.isEmpty() || !slices.ContainsFunc(c.servers, hasDisk) {
		f.Urgency = Now
		f.What += ". It is running without that disk, which may have the cluster's data"
	}
	if s.Answer.Serves() && !c.isEmpty() {
		f.Fix = slices.Insert(f.Fix, 0, s.proposeSnapshot("save a snapshot first, because the mount hides its present data:"))
	}
	if command := s.adviseRecoverAll(); command != nil {
		f.Fix = slices.Concat(f.Fix, lab.Comments("then let this start it, which first checks the data on that disk:"), command)
	} else {
		f.Fix = append(f.Fix, lab.Comment("then run etcdrill again before you start it, to check the data on that disk"))
	}
	return f
}

// adviseRebuild is for a server that can't continue with its data.
func (s server) adviseRebuild(serves bool) []lab.Advice {
	if !serves {
		return lab.Comments("leave its files as they are. If there are other members, it can get their data once they have a quorum")
	}
	if command := s.adviseRecover(); command != nil {
		return command
	}
	return []lab.Advice{propose(lab.VerbRejoin, "")}
}

// explainReleases names known bugs of the releases that the members run. No release that repairs them is
// further away than a patch.
func (c *cluster) explainReleases() (out []Finding) {
	for _, version := range c.listReleases() {
		if r := knownbugs.Look(version); r.Upgrade != "" {
			out = append(out, newFinding(Advice, "", fmt.Sprintf("%s: %s", c.label, r),
				lab.Comments("`etcdrill known-bugs --etcd "+r.Core+"` lists them"), later))
		}
	}
	return out
}

// listReleases has each version once that a member has told.
func (c *cluster) listReleases() (releases []string) {
	for _, s := range c.servers {
		version := s.Answer.Status.Version
		if version != "" && !slices.Contains(releases, version) {
			releases = append(releases, version)
		}
	}
	return releases
}
