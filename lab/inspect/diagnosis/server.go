package diagnosis

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/knownbugs"
)

// The limits of a disk.
const (
	fullBytes = 64 << 20 // etcd prepares a WAL file of this size
	lowShare  = 0.1      // of the disk
)

// explainServer says what is wrong with one server. What follows from a kubelet that does not run is left
// to that. serves says that the cluster has a leader.
func (c *cluster) explainServer(s server, serves bool) []Finding {
	hazards := explainHazards(s)
	out := append(explainDisk(s), hazards...)
	add := func(u Urgency, what string, fix ...string) {
		out = append(out, Finding{u, s.host.Name, what, fix, memberDown})
	}
	name, last := "etcd", cmp.Or(s.Cause.Line, s.Last)
	if len(s.host.Servers) > 1 {
		name = c.label
	}
	switch {
	case s.PID == 0 && s.InPod && slices.Contains(s.host.StoppedUnits, "kubelet.service"):
	case s.PID == 0 && s.Starting && !s.Restarting:
		add(Unknown, fmt.Sprintf("%s (%s) is active, but no etcd process was found", name, s.By()), s.Fill(s.Manager.Start[:1])...)
	case s.PID == 0 && s.Unmounted != "": // the hazard says so
	case s.PID == 0 && s.Data == found.Missing && s.Cause.Kind != cause.PeerCertificate:
		fix := []string{"# find its data before you start it: is the disk mounted? Was another directory used before?", lab.Quote([]string{"findmnt", "--target", s.DataDir}), "# an etcd without data could bootstrap an empty cluster"}
		if serves {
			fix = append(append(fix, "# only if its data is lost:"), s.adviseRebuild(true)...)
		}
		add(Now, fmt.Sprintf("%s is not running (%s), and there is no data in %s%s", name, s.By(), s.DataDir, quoteLog(last)), fix...)
	case s.PID == 0 && s.Cause.IsData():
		add(Now, fmt.Sprintf("%s is not running (%s), because %s", name, s.By(), s.Cause), s.adviseRebuild(serves)...)
	case s.PID == 0 && len(hazards) > 0: // no start is advised
		add(Now, fmt.Sprintf("%s is not running (%s)%s", name, s.By(), quoteLog(last)))
	case s.PID == 0 && s.Cause.Kind != "":
		add(Now, fmt.Sprintf("%s is not running (%s), because %s", name, s.By(), s.Cause), append(s.Cause.Fix(s.DataDir, s.User), s.adviseStart()...)...)
	case s.PID != 0 && s.Cause.Kind != "":
		add(Now, fmt.Sprintf("%s is running but not working, because %s", name, s.Cause), s.Cause.Fix(s.DataDir, s.User)...)
	case s.PID == 0:
		fix := s.Fill(s.Manager.Start)
		if s.Data != found.Present {
			fix = append([]string{"# etcdrill could not find out where its data is. Check before you start it"}, fix...)
		}
		add(Now, fmt.Sprintf("%s is not running (%s)%s", name, s.By(), quoteLog(last)), fix...)
	case s.Problem != "":
		add(Unknown, fmt.Sprintf("%s is running as process %d, but its settings are unknown, so it could not be queried: %s", name, s.PID, s.Problem))
	case s.Answer.Health == found.Sick && !s.Answer.Status.Up:
		add(Now, fmt.Sprintf("%s reports that it is unhealthy", name), s.Etcdctl()+" alarm list"+login(s))
	case s.Answer.Status.Up, s.Answer.Health != "":
	case s.Answer.Refusal == etcd.NeedsLogin:
		add(Unknown, fmt.Sprintf("%s is running but requires a user and password, so its state is unknown", name), s.Etcdctl()+" endpoint status"+login(s))
	case s.Answer.Refusal == etcd.NeedsClient:
		add(Unknown, fmt.Sprintf("%s is running but accepts none of the client certificates on its host, so its state is unknown: %s", name, s.Answer.Why),
			"# query it with a certificate signed by the CA in "+s.HostPath(s.Settings.CA)+":", lab.Quote([]string{"etcdctl", "--endpoints=" + s.Answer.URL})+" --cacert=CA --cert=CERTIFICATE --key=KEY endpoint status")
	case s.Answer.Refusal == etcd.ClosedPort:
		add(Now, fmt.Sprintf("%s is running as process %d, but nothing is listening on %s", name, s.PID, s.Answer.URL), "# it may have just started. Otherwise, check its log")
	case s.Answer.Refusal == etcd.NoAnswer:
		add(Now, fmt.Sprintf("%s runs as process %d and does not answer at %s", name, s.PID, s.Answer.URL), "# without a quorum, it may be waiting for the other members. Otherwise, check its disk and its log")
	default:
		add(Unknown, fmt.Sprintf("%s is running as process %d but could not be queried: %s", name, s.PID, s.Answer.Why), s.Etcdctl()+" endpoint status")
	}
	return out
}

// explainHazards says what harm the next start of a server would do.
func explainHazards(s server) []Finding {
	urgency := Soon
	if s.PID == 0 {
		urgency = Now
	}

	var out []Finding
	for _, h := range s.FindHazards() {
		if s.PID == 0 && h.Effect == settings.FoundsCluster {
			continue // explainServer says that it has no data
		}
		out = append(out, Finding{urgency, s.host.Name, "the next start of etcd would " + h.What, []string{"# " + h.Fix}, memberDown})
	}
	return out
}

// adviseStart is the last of its manager's commands that start a server. A kubelet needs none.
func (s server) adviseStart() []string {
	if all := s.Fill(s.Manager.Start); len(all) > 0 && !s.InPod {
		return all[len(all)-1:]
	}
	return nil
}

// adviseRebuild is for a server that can't continue with its data.
func (s server) adviseRebuild(serves bool) []string {
	if !serves {
		return []string{"# it can get the data from the others once they have a quorum. Until then, leave its files as they are"}
	}
	if command := s.adviseRecover(); command != nil && s.Cause.Kind != cause.Removed {
		return command
	}
	return s.Rejoin()
}

// login is what etcdctl needs for a cluster with passwords.
func login(s server) string {
	if s.Answer.Refusal == etcd.NeedsLogin {
		return " --user root"
	}
	return ""
}

func explainDisk(s server) []Finding {
	if s.Size == 0 {
		return nil
	}
	f := Finding{Host: s.host.Name, rank: diskFull, Fix: []string{lab.Quote([]string{"du", "-xh", "--max-depth=2", path.Dir(s.DataDir)}) + " | sort -h | tail", "# never delete files under " + path.Join(s.DataDir, "member")}}
	what := fmt.Sprintf("etcd's data disk has %d MiB free", s.Free>>20)
	switch {
	case s.Free < fullBytes:
		f.Urgency, f.What = Now, what+", and etcd needs 64 MiB for its next log file"
	case float64(s.Free) < lowShare*float64(s.Size) && s.Free < 10<<30:
		f.Urgency, f.What = Soon, what
	default:
		return nil
	}
	return []Finding{f}
}

// explainAlarms names each alarm once. All members have the same ones.
func (c *cluster) explainAlarms() []Finding {
	var out []Finding
	seen := map[string]bool{}
	for _, s := range c.servers {
		for _, a := range s.Answer.Status.Alarms {
			if seen[a] {
				continue
			}
			seen[a] = true
			// --cluster would ask one member again and again where all advertise 127.0.0.1, as with k0s.
			out = append(out, explainAlarm(a, c.label, s.host.Name, s.Etcdctl(), s.Answer.Status.Revision))
		}
	}
	return out
}

// explainAlarm says what helps against an alarm. ctl is the etcdctl command that reaches the member.
func explainAlarm(a, label, host, ctl string, revision int64) Finding {
	slow := ctl + " --command-timeout=10m" // the default is five seconds
	f := Finding{Now, host, label + " has the alarm " + a, []string{ctl + " alarm list"}, alarms}
	switch a {
	case "NOSPACE":
		f.What = fmt.Sprintf("the database of %s has reached its quota, so it refuses writes (NOSPACE alarm)", label)
		f.Fix = []string{fmt.Sprintf("%s compaction --physical %d", slow, revision), "# on each member, one at a time:", slow + " defrag",
			"# if the database is still as large, its keys fill it: delete some, or raise quota-backend-bytes. Then:", ctl + " alarm disarm"}
	case "CORRUPT":
		f.What = fmt.Sprintf("members of %s have different data (CORRUPT alarm)", label)
		f.Fix = []string{"# on each member:", fmt.Sprintf("%s endpoint hashkv --rev=%d", slow, revision), "# compare their keys: the member that differs may have the only copy of a write"}
	}
	return f
}

// explainReleases names known bugs of the releases that the members run. No release that repairs them is
// further away than a patch.
func (c *cluster) explainReleases() (out []Finding) {
	var seen []string
	for _, s := range c.servers {
		version := s.Answer.Status.Version
		if slices.Contains(seen, version) {
			continue
		}
		seen = append(seen, version)
		if r := knownbugs.Look(version); r.Upgrade != "" {
			out = append(out, Finding{Advice, "", fmt.Sprintf("%s: %s", c.label, r), []string{"# `etcdrill known-bugs --etcd " + r.Core + "` lists them"}, later})
		}
	}
	return out
}
