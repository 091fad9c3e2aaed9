package etcd

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// distanceOwner has the rules for the round trips of a lab. No fault can have this name.
const distanceOwner = "distance"

// SetRoundTrips puts the round trips of the lab on the links between a node and some others.
func SetRoundTrips(ctx context.Context, c *lab.Cluster, m *lab.Node, others []*lab.Node) error {
	return lab.Each(others, func(_ int, other *lab.Node) error {
		want := c.Spec.RoundTrip(m.Name, other.Name)
		if want == 0 || c.Links == nil {
			return nil
		}
		if err := setRoundTrip(ctx, c, m.Name, other.Name, want); err != nil {
			return fmt.Errorf("round trip between %s and %s: %w", m.Name, other.Name, err)
		}
		return nil
	})
}

func setRoundTrip(ctx context.Context, c *lab.Cluster, a, b string, want time.Duration) error {
	oneWay := lab.Rule{Delay: want / 2}
	if err := c.Links.Set(ctx, distanceOwner, a, b, oneWay); err != nil {
		return err
	}
	return c.Links.Set(ctx, distanceOwner, b, a, oneWay)
}

// VerifyRoundTrips measures the links of a node, on which no fault may be active.
func VerifyRoundTrips(ctx context.Context, c *lab.Cluster, m *lab.Node, others []*lab.Node) error {
	return lab.Each(others, func(_ int, other *lab.Node) error {
		want := c.Spec.RoundTrip(m.Name, other.Name)
		if want == 0 || c.Links == nil {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(10*time.Second)+3*want)
		defer cancel()
		got, err := c.Links.Probe(ctx, m.Name, other.Name)
		if err == nil && got < want*9/10 {
			return fmt.Errorf("a round trip between %s and %s takes %s instead of %s", m.Name, other.Name, got, want)
		}
		return err
	})
}
