package diagnosis

import (
	"fmt"
	"path"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// The limits of a disk.
const (
	fullBytes = 64 << 20 // etcd prepares a WAL file of this size
	lowShare  = 0.1      // of the disk
)

func explainDisk(s server) []Finding {
	if s.Size == 0 {
		return nil
	}
	// The data directory may be a mount point, so its parent would be on another disk.
	disk := `"$(df --output=target ` + lab.Quote([]string{s.DataDir}) + ` | tail -n 1)"`
	look := lab.Query("du -xh --max-depth=3 " + disk + " | sort -h | tail")
	free := unblock(lab.ObjectDisk, "free some space, but never delete files under "+path.Join(s.DataDir, "member"))
	f := Finding{Host: s.host.Name, rank: diskFull, Fix: append([]lab.Advice{look}, free...)}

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
	serving := slices.DeleteFunc(slices.Clone(c.servers), func(s server) bool { return !c.isServingVoter(s) })
	for _, s := range slices.Concat(serving, c.servers) { // The commands need a member with a leader.
		for _, a := range s.Answer.Status.Alarms {
			if seen[a] {
				continue
			}
			seen[a] = true
			f := s.explainAlarm(a, c.label)
			switch {
			case a == "NOSPACE" && c.serves:
				f = f.with(FreeSpace)
			case a == "NOSPACE": // The quorum must come back first.
				f.rank = memberDown
			case a == "CORRUPT" && c.count(isServing) == len(c.voters):
				f = f.with(Repair)
			}
			out = append(out, f)
		}
	}
	return out
}

// explainAlarm says what helps against an alarm. Its commands ask only this server: --cluster would ask one member again and
// again where all advertise 127.0.0.1, as with k0s.
func (s server) explainAlarm(alarm, label string) Finding {
	revision := fmt.Sprint(s.Answer.Status.Revision)
	f := newFinding(Now, s.host.Name, label+" has the alarm "+alarm, []lab.Advice{lab.Query(s.Etcdctl() + " alarm list")}, alarms)
	switch alarm {
	case "NOSPACE":
		f.What = fmt.Sprintf("the database of %s has reached its quota, so it refuses writes (NOSPACE alarm)", label)
		f.Fix = []lab.Advice{
			propose(lab.VerbCompact, "", revision),
			lab.Propose("on each member, one at a time:", lab.NewAct(lab.VerbDefrag)),
			lab.Propose("if the database is still as large, its keys fill it: delete some, or raise quota-backend-bytes. Then:",
				lab.NewAct(lab.VerbDisarm)),
		}
	case "CORRUPT":
		f.What = fmt.Sprintf("members of %s have different data (CORRUPT alarm)", label)
		f.Fix = []lab.Advice{
			lab.Comment("on each member:"),
			lab.Query(s.Etcdctl() + " --command-timeout=10m endpoint hashkv --rev=" + revision),
			lab.Comment("compare their keys: the member that differs may have the only copy of a write"),
		}
	}
	return f
}
