package drill

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// CheckFits refuses a drill that was written for another number of members than an adopted cluster turns out to have.
func CheckFits(d *lab.Drill, c *lab.Cluster) error {
	if !c.Spec.IsAdopted() {
		return nil
	}
	active := 0 // faults
	for s := range d.Each {
		switch {
		case s.Kind == "break" && s.For == 0, s.Kind == "do" && s.Name == "stop":
			active++
		case s.Kind == "heal":
			active--
		}
		if need := findNeed(s, c, active > 0); need != "" {
			has := lab.Counted(c.Spec.Members, "member")
			return fmt.Errorf("not possible with %s, which has %s: line %d needs %s", c.Spec.Adopt.Name, has, s.Line, need)
		}
	}
	return nil
}

// findNeed names what a step needs and the cluster lacks.
func findNeed(s *lab.Step, c *lab.Cluster, broken bool) string {
	if s.Args == nil {
		return ""
	}
	for _, selector := range FindSelectors(s.Args) {
		needsOthers := slices.Contains([]string{"follower", "followers", "minority"}, selector.Text)
		if needsOthers && c.Spec.Members == 1 || CheckSelector(selector.Text, c.Names()) != nil {
			return selector.Text
		}
	}
	if FindValue(s.Args, "shape") == "ring" && c.Spec.Members < 4 {
		return "four members"
	}
	for _, key := range []string{"healthy", "voters"} {
		n, _ := strconv.Atoi(FindValue(s.Args, key))
		isTooFew := n > 0 && n < c.Spec.Members && !broken
		if n > c.Spec.Members || isTooFew {
			return lab.Counted(n, "member")
		}
	}
	return ""
}

// FitElection returns a copy of a drill whose limits are as many times as long as the election timeout of the cluster is.
func FitElection(d *lab.Drill, found lab.Spec) (_ *lab.Drill, times int) {
	if !d.Cluster.Target().Adopt.FitElection {
		return d, 1
	}
	return StretchTo(d, found.Election)
}

// StretchTo returns a copy of a drill with limits for a longer election timeout than its own.
func StretchTo(d *lab.Drill, election time.Duration) (_ *lab.Drill, times int) {
	if election <= d.Cluster.Election {
		return d, 1
	}
	times = int(math.Ceil(float64(election) / float64(d.Cluster.Election)))
	fitted := *d
	fitted.Steps = stretchSteps(d.Steps, times)
	fitted.Expect = slices.Clone(d.Expect)
	stretchExpectations(fitted.Expect, times)
	return &fitted, times
}

func stretchSteps(steps []lab.Step, times int) []lab.Step {
	steps = slices.Clone(steps)
	for i := range steps {
		s := &steps[i]
		s.Within *= time.Duration(times)
		s.For *= time.Duration(times)
		s.Steps = stretchSteps(s.Steps, times)
	}
	return steps
}
