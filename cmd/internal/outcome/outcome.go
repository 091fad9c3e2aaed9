// Package outcome tells whether the run of a shipped drill ended as it must.
package outcome

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// ErrRaceMissed means that a drill's damage depends on a race in etcd, which went the other way. Nothing else is wrong with the run.
var ErrRaceMissed = errors.New("the race that causes the damage went the other way")

// Check wants a drill with the tag "damage" to fail for its own reason, and any other one to pass.
func Check(r *lab.Report) error {
	if slices.Contains(r.Tags, "damage") {
		return CheckDamage(r)
	}
	if r.Verdict == lab.Pass && len(r.Left) == 0 {
		return nil
	}
	return errors.Join(describeEnd(r), checkRest(r, damage{}))
}

// CheckDamage wants a run to fail for the reason that is on record for its drill.
func CheckDamage(r *lab.Report) error {
	d, ok := listDamage()[r.Drill]
	if !ok {
		return fmt.Errorf("%s has no entry in cmd/internal/outcome/damage.go that says why it must fail", r.Drill)
	}
	if err := checkRest(r, d); err != nil {
		return err
	}

	isShown := slices.ContainsFunc(r.Steps, d.isStep) || slices.ContainsFunc(r.Expect, d.isExpectation)
	switch {
	case slices.ContainsFunc(r.Steps, d.isMissedSetup), r.Verdict == lab.Pass && d.race:
		return ErrRaceMissed
	case r.Verdict == lab.Fail && isShown:
		return nil
	case r.Verdict == lab.Pass:
		return errors.New("it passed, but it must fail")
	}
	return describeEnd(r)
}

// DependsOnRace tells whether a correct run of a drill may miss its damage.
func DependsOnRace(drill string) bool { return listDamage()[drill].race }

func describeEnd(r *lab.Report) error {
	return fmt.Errorf("%s: %s", r.Verdict, strings.TrimSpace(r.Reason+" "+r.TooSlow))
}

// checkRest checks everything in a report except the damage that the drill is meant to show.
func checkRest(r *lab.Report, d damage) error {
	var wrong []error
	for _, s := range r.Steps {
		if didFail(s.Verdict) && !d.isStep(s) && !d.isMissedSetup(s) && !hasFailedPart(r, s) {
			wrong = append(wrong, fmt.Errorf("step %s, %s %s: %s", s.Index, s.Kind, s.Name, s.Reason))
		}
	}
	for _, e := range r.Expect {
		if didFail(e.Verdict) && !d.explains(e) {
			wrong = append(wrong, fmt.Errorf("%s: measured %s", e.Text, e.Measured))
		}
	}
	if len(r.Left) > 0 {
		wrong = append(wrong, fmt.Errorf("left behind: %s", strings.Join(r.Left, ", ")))
	}
	return errors.Join(wrong...)
}

func didFail(v lab.Verdict) bool { return v != lab.Pass && v != lab.Skipped }

// hasFailedPart tells whether a step such as repeat only passes on the failure of a step inside it.
func hasFailedPart(r *lab.Report, outer lab.StepReport) bool {
	return slices.ContainsFunc(r.Steps, func(s lab.StepReport) bool {
		return didFail(s.Verdict) && strings.HasPrefix(s.Index, outer.Index+".")
	})
}
