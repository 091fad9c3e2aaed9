package incident

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// adviseLeftOut is for members that keep the old cluster's data, because an option can't reach them. It is empty if there are none.
func adviseLeftOut(o plan.Option, members survey.Records, hosts []found.Host) string {
	var away, vacated []string
	for _, r := range members.Where(func(r *survey.Record) bool { return r.Unread != nil && !r.Unread.Answered }) {
		away = append(away, r.Name)
		if at := slices.IndexFunc(hosts, func(h found.Host) bool { return h.IsVacant() && h.IsAt(r.PeerURLs) }); at >= 0 {
			vacated = append(vacated, hosts[at].Name)
		}
	}
	slices.Sort(away)
	switch {
	case !o.ReplacesAll || len(away) == 0:
		return ""
	case len(vacated) == len(away):
		return "Nothing starts etcd on " + lab.JoinAll(vacated) + ", so the new cluster has no member there. " +
			"Move any old data away before you set it up again."
	case len(away) == 1:
		return "Wipe the disk of " + away[0] + " before you turn it on again. Copy any data that you need from it first."
	}
	return "Wipe the disks of " + lab.JoinAll(away) + " before you turn them on again. Copy any data that you need from them first."
}
