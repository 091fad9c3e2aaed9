package state

import "slices"

// FindHeir finds a voting member that answers and stays if others leave, if possible the leader.
func (s Cluster) FindHeir(leave ...string) string {
	heir := ""
	for _, x := range s.Members.Voters() {
		if !x.Down && !slices.Contains(leave, x.Name) && (heir == "" || x.Name == s.Leader) {
			heir = x.Name
		}
	}
	return heir
}

// SortForChange sorts members for a change: those that are down first, the leader
// last, so that leadership moves at most once.
func (s Cluster) SortForChange(names []string) {
	rank := func(name string) int {
		x, _ := s.Members.Find(name)
		switch {
		case x.Down:
			return 0
		case name == s.Leader:
			return 2
		}
		return 1
	}
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
}

// OrderForRemoval sorts the members for Shrink: those that are down, then the followers
// from the last one on, then the leader.
func OrderForRemoval(was Cluster) []string {
	out := was.Members.Names()
	slices.Reverse(out)
	was.SortForChange(out)
	return out
}
