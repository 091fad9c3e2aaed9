package state

import (
	"context"
	"errors"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// InspectNodes reads the state of all nodes. It skips hosts that can't be reached, and names those of them that
// are part of the lab.
func InspectNodes(ctx context.Context, e *lab.Env) (places []Node, silent []string, err error) {
	places, silent = make([]Node, len(e.Nodes)), make([]string, len(e.Nodes))
	err = lab.Each(e.Nodes, func(i int, m *lab.Node) error {
		p, err := AskTwice(ctx, e, func(ctx context.Context) (Node, error) { return InspectNode(ctx, m) })
		if lab.VerdictOf(err) == lab.Fail {
			return err
		}
		if err != nil {
			e.Note(m.Name, "can't be reached: %s", err)
			p = Node{Name: m.Name, Away: true}
			if errors.As(err, new(*lab.ExitError)) {
				p.Problem = err.Error()
			}
			if !errors.Is(err, lab.ErrNoHost) {
				silent[i] = m.Name
			}
		}
		places[i] = p
		return nil
	})
	return places, slices.DeleteFunc(silent, func(name string) bool { return name == "" }), errors.Join(err, ctx.Err())
}
