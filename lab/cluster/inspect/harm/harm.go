// Package harm says what a list of acts would do to a cluster. The steps of operations and the advice for people both pass [Find], so
// neither can do what the other would refuse. It does no I/O.
package harm

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// Harm is something bad that an act does, or may do.
type Harm struct {
	Act     int // its place in the list
	Kind    Kind
	Members []string // the hosts of those that do it, or suffer it
	// Certain is false if something could not be read. That refuses an act too.
	Certain bool
	// What continues the words "that could". Fix is a sentence without its period, or empty.
	What, Fix string
}

// Kind is a kind of harm.
type Kind string

// The kinds.
const (
	LosesWrites      Kind = "loses writes"
	SecondCluster    Kind = "starts a second cluster"
	LosesQuorum      Kind = "loses the quorum"
	DestroysOnlyCopy Kind = "destroys the only copy"
	CannotStartAgain Kind = "can't start again"
	CannotFinish     Kind = "can't finish"
)

// Harms is a list in the order of the acts.
type Harms []Harm

// Of lists the harms of some kinds.
func (all Harms) Of(kinds ...Kind) Harms {
	return slices.DeleteFunc(slices.Clone(all), func(h Harm) bool { return !slices.Contains(kinds, h.Kind) })
}

// Explain ends a sentence about the act with what it could do, and adds what helps.
func (h Harm) Explain() string {
	if h.Fix == "" {
		return "could " + h.What
	}
	return "could " + h.What + ". " + h.Fix
}

// Find applies the acts in order to a copy of the cluster, and returns all their harms.
func Find(c Cluster, acts ...lab.Act) (harms Harms) {
	s := newState(c, acts)
	for i, act := range acts {
		for _, h := range s.apply(act) {
			h.Act = i
			harms = append(harms, h)
		}
	}
	return harms
}

// Predict counts the members after some acts.
func Predict(c Cluster, acts ...lab.Act) Forecast {
	s := newState(c, acts)
	for _, act := range acts {
		s.apply(act)
	}
	return s.count()
}
