package drills

import (
	"context"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/results"
)

// drillPlan is a drill in `plan -o json`.
type drillPlan struct {
	Drill   string `json:"drill"`
	Variant string `json:"variant,omitempty"`
	Plan    string `json:"plan"`
}

// printPlans prints what each drill and variant would do.
func (a commands) printPlans(ctx context.Context, work []Job) error {
	opened, err := a.openDrivers(work, func(a commands, ds []*lab.Drill) (lab.Driver, error) {
		if err := a.CheckInventory(); err != nil {
			return nil, err
		}
		return a.openForPlan(ctx, ds)
	})
	if err != nil {
		return err
	}

	var plans []drillPlan
	for _, j := range listDistinct(work) {
		var text strings.Builder
		drv := opened[j.driver]
		drill.Plan(&text, j.Drill, drv.Name(), drv.Capabilities(ctx).Lacks(j.Drill.AllNeeds()))
		plans = append(plans, drillPlan{Drill: j.Drill.Name, Variant: reports.PlainLine(j.labels[results.KeyVariant]), Plan: text.String()})
	}
	return a.Print(plans, func() {
		for i, p := range plans {
			if i > 0 {
				fmt.Fprintln(a.Out)
			}
			if p.Variant != "" {
				fmt.Fprintf(a.Out, "With %s:\n", p.Variant)
			}
			fmt.Fprint(a.Out, p.Plan)
		}
	})
}
