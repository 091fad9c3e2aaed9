package diagnosis

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
)

const (
	renewBefore = 30 * 24 * time.Hour
	clockLimit  = time.Second
)

// explainUnreadable is about a host that could not be read. Whether its member works is what the others say.
func explainUnreadable(h *found.Host, clusters []*cluster) Finding {
	fix := lab.Comments("check its power, its network, and your login. If it is gone for good, leave it out of the hosts")
	f := newFinding(Unknown, h.Name, "can't be read: "+h.Problem, fix, unreachable)
	for _, c := range clusters {
		for _, m := range c.members {
			if h.IsAt(m.PeerURLs) && c.isUnreached(m) {
				f.Urgency = Now
				f.What += fmt.Sprintf(". Its member %s does not answer the other members either", m.Name)
			}
		}
	}
	return f
}

// explainSharedHost keeps a member that its host can't reach from passing for one that is merely elsewhere.
func (c *cluster) explainSharedHost() []Finding {
	at := slices.IndexFunc(c.servers, func(s server) bool { return s.Supervision.RecoverOnHost != "" })
	if at < 0 || c.serves && c.count(isServing) == len(c.voters) {
		return nil
	}
	s := c.servers[at]
	const what = "not all members were seen working. Several are containers of this machine, and etcdrill needs Docker's API for those"
	fix := []lab.Advice{lab.Comment("on that machine, as a user who may use Docker:"), lab.Query(s.Supervision.RecoverOnHost)}
	return []Finding{newFinding(Unknown, s.host.Name, what, fix, unreachable)}
}

// explainNotes makes warnings of the notes about a member that works.
func explainNotes(h *found.Host) (out []Finding) {
	works := slices.ContainsFunc(h.Servers, func(s *found.Server) bool { return s.Answer.Serves() })
	for _, note := range h.Notes {
		f := newFinding(Now, h.Name, note.What, slices.Clone(note.Fix), memberDown)
		switch {
		case note.LostData:
			f.rank = splitBrain
			f = f.with(Restore)
		case note.Unsettled:
			f.Urgency = Unknown
		case works:
			f.Urgency = Soon
		case note.Blocks:
			f.rank = stoppedUnits
			f.Fix = markUnblocking(f.Fix)
			f.Remedy = Remedy{Member: h.Name, Before: f.Fix, Failed: true}
		}
		out = append(out, f)
	}
	return out
}

func explainCertificates(h *found.Host, now time.Time) []Finding {
	var out []Finding
	more := map[int][]string{} // files, by finding
	for _, c := range h.Certificates {
		f := Finding{Host: h.Name, rank: certificates}
		switch left := c.Until.Sub(now) - max(0, h.Ahead); {
		case c.Problem != "":
			f.Urgency, f.What = Unknown, fmt.Sprintf("the %s can't be read: %s", c.For, c.Problem)
			f.Fix = []lab.Advice{query("ls", "-lL", c.File)}
			out = append(out, f)
			continue
		case left < 0:
			f.Urgency, f.What = Now, fmt.Sprintf("the %s expired on %s: %s", c.For, c.Until.Format(time.DateOnly), c.File)
		case left < renewBefore:
			f.Urgency, f.What = Soon, fmt.Sprintf("the %s expires on %s: %s", c.For, c.Until.Format(time.DateOnly), c.File)
		default:
			continue
		}
		switch {
		case c.Fix != nil:
			f.Fix = slices.Clone(c.Fix)
		case c.Renew == "":
			f.Fix = unblock(lab.ObjectCertificates, "create a new CA, make all components trust both, and then issue new certificates")
		case c.Manager != nil:
			f.Fix = proposeRenewal(c.Manager)
			// One command renews them all.
			isSame := func(o Finding) bool {
				return o.Urgency == f.Urgency && slices.EqualFunc(o.Fix, f.Fix, lab.Advice.Equal)
			}
			if same := slices.IndexFunc(out, isSame); same >= 0 && c.Manager.Name == found.Kubeadm {
				more[same] = append(more[same], path.Base(c.File))
				continue
			}
		default:
			f.Fix = unblock(lab.ObjectCertificates, "issue a new certificate with your CA, and replace the file")
		}
		out = append(out, f)
	}
	for i, files := range more {
		out[i].What += ". The same goes for " + lab.JoinAll(files)
	}
	return out
}

func proposeRenewal(m *found.Manager) []lab.Advice {
	renewal := lab.Act{Verb: lab.VerbUnblock, Object: lab.ObjectCertificates, Args: []string{m.Name}}
	if m.Adopt == found.AdoptNothing || m.Name == found.Kubeadm { // The steps of these products also restart etcd.
		renewal.Verb = lab.VerbRestart
	}
	return []lab.Advice{lab.Propose("", renewal)}
}

// explainEndpoints finds URLs at which the API server expects an etcd, and none is. A server that should
// be there and does not run is a finding of its own.
func explainEndpoints(h *found.Host, all []found.Host) []Finding {
	if h.API == nil {
		return nil
	}
	var wrong, unasked []string
	for _, u := range slices.Concat(h.API.Etcd, h.API.Events) {
		if found.FindListener(all, h, u) != nil {
			continue
		}
		switch h.Reached[u] {
		case found.Closed, found.Silent:
			wrong = append(wrong, u)
		case "":
			if strings.HasPrefix(u, "http") { // else a socket of another database
				unasked = append(unasked, u)
			}
		}
	}
	if len(wrong) == 0 {
		if len(unasked) > 0 && h.API.PID == 0 {
			return []Finding{newFinding(Unknown, h.Name, "its API server uses etcd at "+lab.JoinAll(unasked)+", which could not be queried",
				lab.Comments("add the hosts of that etcd to the inventory"), wrongEndpoints)}
		}
		return nil
	}
	return []Finding{newFinding(Now, h.Name, fmt.Sprintf("its API server looks for etcd at %s, where nothing answers",
		lab.JoinAll(wrong)), adviseEndpoints(h, all), wrongEndpoints)}
}

// adviseEndpoints names the etcd that the API server should use, if there is one.
func adviseEndpoints(h *found.Host, all []found.Host) []lab.Advice {
	var right []string
	for _, s := range h.Servers {
		if s.Use != found.UseOther && s.Use != found.UseEvents && len(right) == 0 {
			right = settings.FindReachableURLs(s.Settings.ClientURLs, "")
		}
	}
	if len(right) > 1 {
		right = right[:1]
	}
	for _, s := range found.ListServers(all) {
		if len(h.Servers) == 0 && s.Use == found.UseKubernetes && s.Settings.All["advertise-client-urls"] != "" {
			right = append(right, s.Settings.All["advertise-client-urls"])
		}
	}
	switch {
	case h.Product != nil && h.Product.Name != found.Kubeadm:
		return append(slices.Clone(h.Product.Look), propose(lab.VerbStart, lab.ObjectProduct))
	case len(right) > 0 && h.API.Manifest != "":
		return lab.Comments(fmt.Sprintf("set --etcd-servers=%s in %s", strings.Join(right, ","), h.API.Manifest))
	case len(right) > 0:
		return lab.Comments("the API server needs --etcd-servers=" + strings.Join(right, ","))
	case h.API.Manifest == kube.ManifestPath(lab.ProgramAPIServer) && !slices.ContainsFunc(h.Manifests, func(m found.Manifest) bool { return m.File == kube.ManifestPath(lab.ProgramEtcd) }):
		return []lab.Advice{lab.Comment("is the etcd manifest missing? Put it back only if the data is where it says: "+
			kube.ManifestPath(lab.ProgramEtcd)).Does(lab.VerbStart, ""), lab.Query("ls -d /var/lib/etcd*/member")}
	}
	return lab.Comments("check the hosts of that etcd. They are not in the inventory")
}

// explainPrograms finds programs of Kubernetes that do not run. Without an etcd that works, that follows.
func explainPrograms(h *found.Host, hasEtcd bool) []Finding {
	var out []Finding
	var pods []string
	for _, s := range h.Servers {
		if s.PID == 0 && s.IsNamed("kubelet.service") {
			pods = append(pods, lab.ProgramEtcd)
		}
		hasEtcd = hasEtcd && (s.PID != 0 || s.Use != found.UseKubernetes)
	}
	for _, p := range h.Stopped {
		pods = append(pods, p.Name)
	}
	for _, unit := range h.StoppedUnits {
		what := unit + " is not running, so no Pods start here"
		if len(pods) > 0 {
			what += ", and these are not running: " + strings.Join(pods, ", ")
		}
		fix := []lab.Advice{query("journalctl", "-u", unit, "-n", "50"), propose(lab.VerbStart, lab.ObjectUnit, unit)}
		out = append(out, newFinding(Now, h.Name, what, fix, stoppedUnits))
	}
	if len(h.StoppedUnits) > 0 || !hasEtcd {
		return out
	}
	for _, p := range h.Stopped {
		out = append(out, newFinding(Now, h.Name, p.Name+" is not running"+quoteLog(p.Last),
			[]lab.Advice{query("crictl", "ps", "-a", "--name", p.Name)},
			stoppedPods))
	}
	return out
}

// explainClock speaks only if the clock is wrong for sure: a busy machine answers late.
func explainClock(h *found.Host) []Finding {
	if h.Margin == 0 || h.Ahead.Abs()-h.Margin < clockLimit {
		return nil
	}
	what := fmt.Sprintf("its clock is %s ahead of this machine's", h.Ahead.Round(100*time.Millisecond))
	if h.Ahead < 0 {
		what = fmt.Sprintf("its clock is %s behind this machine's", -h.Ahead.Round(100*time.Millisecond))
	}
	return []Finding{newFinding(Soon, h.Name, what, []lab.Advice{propose(lab.VerbAdjust, lab.ObjectClock)}, later)}
}
