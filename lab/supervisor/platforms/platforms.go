// Package platforms is the wiring of the supervisors that are reached through an API.
package platforms

import (
	"context"

	"github.com/etcdrill/etcdrill/lab/supervisor"
	"github.com/etcdrill/etcdrill/lab/supervisor/statefulset"
)

// StatefulSet names one.
type StatefulSet = statefulset.Options

// OpenStatefulSet changes nothing.
func OpenStatefulSet(ctx context.Context, named StatefulSet) (supervisor.Platform, error) {
	set, err := statefulset.Open(ctx, named)
	if err != nil {
		return nil, err
	}
	return set, nil
}
