package decide

import (
	"context"
	"os"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Demands has what a plan asks of each host.
type Demands = map[*survey.Record]survey.Demand

// ListLacks reads what the hosts have, and lists all that a plan lacks. What could not be read is only a possible lack.
func ListLacks(ctx context.Context, reader *survey.Reader, demands Demands) (lacks survey.Lacks, err error) {
	demands = addAgents(reader, demands)
	err = reader.Supply(ctx, func() {
		if reader.RequireFor(demands) != nil {
			return
		}
		for _, r := range reader.Records {
			if demand, isAsked := demands[r]; isAsked {
				lacks = append(lacks, r.ListLacks(demand)...)
			}
		}
	})
	return lacks, err
}

// addAgents adds the room for etcdrill itself, which each host of an existing cluster gets once the plan is confirmed.
func addAgents(reader *survey.Reader, given Demands) Demands {
	spec := reader.Env().Spec
	isPreview := spec.IsDirect() && spec.IsReadOnly()
	size := measureOwnBinary()
	if !isPreview || spec.Target().IsConfined || len(given) == 0 || size == 0 {
		return given
	}
	demands := Demands{}
	for _, r := range reader.Records {
		demand, isAsked := given[r]
		if !isAsked {
			demand.Role = survey.OnlyHelps
		}
		demand.Uploads += size
		if isAsked || r.Unread == nil {
			demands[r] = demand
		}
	}
	return demands
}

// measureOwnBinary returns 0 if that fails. The binary for the hosts has about the same size.
func measureOwnBinary() int64 {
	file, err := os.Executable()
	if err != nil {
		return 0
	}
	info, err := os.Stat(file)
	if err != nil {
		return 0
	}
	return info.Size()
}

// RefuseLacks notes the possible lacks, and returns one refusal for all certain ones.
func RefuseLacks(reader *survey.Reader, lacks survey.Lacks) error {
	e := reader.Env()
	for _, lack := range lacks.Possible() {
		e.Note("", "%s", lack.What)
	}
	return lacks.Refuse(e.Spec.Target())
}

// CheckNeeds refuses a plan that lacks anything on any host.
func CheckNeeds(ctx context.Context, reader *survey.Reader, demands Demands) error {
	lacks, err := ListLacks(ctx, reader, demands)
	if err != nil {
		return err
	}
	return RefuseLacks(reader, lacks)
}

// DemandJoins is what hosts need to join the members that stay, and to get their data.
func DemandJoins(joining, staying survey.Records) Demands {
	demand := survey.Demand{WAL: 2 * survey.WALSegment, Joins: staying.FindOldestMinor()}
	for _, r := range staying {
		demand.Data = max(demand.Data, r.Answer.Status.DBSize, r.Stored.Size)
		if demand.Peers == nil && r.Answer.Serves() { // One is enough, because members that serve together trust the same CAs.
			demand.Peers = survey.Records{r}
		}
	}
	demands := Demands{}
	for _, r := range joining {
		demands[r] = demand
	}
	return demands
}
