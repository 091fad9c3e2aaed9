package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/splitbrain"
)

// explainSplits names each cluster whose hosts disagree. Nothing else is said about its members, because the usual
// remedies, such as starting a member, do harm then.
func explainSplits(hosts []found.Host) (out []Finding) {
	var seen []*splitbrain.Split
	for i := range hosts {
		for _, s := range hosts[i].Servers {
			if s.Split == nil || slices.Contains(seen, s.Split) || s.Split.SideOf(hosts[i].Name) == 0 {
				continue
			}
			seen = append(seen, s.Split)
			byHand := fmt.Sprintf("# by hand, to continue with the data of %s: make sure that they are running, and on %s:", s.Split.Sides[0].Names(), strings.Join(s.Split.Others(0), ", "))
			fix := slices.Concat([]string{"# decide whose data you need. Save a snapshot of each side that is running"},
				server{s, &hosts[i]}.adviseRecover(), []string{byHand}, s.Rejoin())
			out = append(out, Finding{Now, "", s.Split.String(), fix, splitBrain})
		}
	}
	return out
}

// Recover is the line of a Fix that stands for `etcdrill recover`, on this machine and with the hosts of the cluster.
const Recover = "etcdrill recover"

// adviseRecover returns nothing if etcdrill can't replace the data of the server.
func (s server) adviseRecover() []string {
	if s.WhyNotAdopted() != "" || s.InContainer() {
		return nil
	}
	return []string{Recover}
}
