package survey

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// FindHistories has a side for each cluster of a split brain, or for each history among the members of one cluster. It has
// none if no difference is known. The cheapest evidence is required first.
func (s *Cluster) FindHistories() (Split, error) {
	if err := s.Require(Sides); err != nil || len(s.Split.Sides) > 0 {
		return s.Split, err
	}
	if err := s.Require(storedSides); err != nil || len(s.StoredSplit.Sides) > 0 {
		return s.StoredSplit, err
	}

	sides, err := s.groupByData()
	if err != nil || len(sides) < 2 {
		return Split{}, err
	}
	var newest Records
	for _, side := range sides {
		newest = append(newest, side[0])
	}
	return newSplit(sides), s.Require(content, newest...)
}

// groupByData tells the members that serve apart by their hashes, and the others by what the leader never had.
func (s *Cluster) groupByData() ([]Records, error) {
	leader, found := lab.FindLeader(s.Look())
	if !found {
		return nil, nil
	}
	serving := s.Records.Where(func(r *Record) bool { return r.Answer.Serves() && r.Answer.Status.Role != "learner" })
	compared, _ := s.RequireHashes(serving.Names(), CompareLimit) // without them, the files tell

	sides := []Records{s.Records.Named(leader.Name)}
	for _, group := range etcd.GroupByData(compared) {
		var side Records
		for _, h := range group {
			side = append(side, s.Records.Find(h.Node.Name))
		}
		if side.Find(leader.Name) != nil {
			sides[0] = side
		} else {
			sides = append(sides, side)
		}
	}

	placed := slices.Concat(sides...)
	for _, r := range s.Records.Where(func(r *Record) bool { return r.isIdentified() && !slices.Contains(placed, r) }) {
		d, err := s.RequireDifference(r, leader.Name)
		switch {
		case err != nil:
			return nil, err
		case d.Has.Any():
			sides = append(sides, Records{r})
		case !r.Answer.Status.Absent:
			sides[0] = append(sides[0], r)
		}
	}
	return sides, nil
}
