package fault_test

import (
	"context"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

// fixedHost keeps its address, whatever it is told.
type fixedHost struct{ lab.Host }

func (h fixedHost) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	if c.Argv[0] != "ip" {
		return h.Host.Run(ctx, c)
	}
	return lab.Output{Stdout: []byte("2: eth0 inet " + h.Addr() + "/32")}, nil
}

// A member that was killed is no evidence that its address is gone.
//
//test:needs labs
func TestRenumberWithoutEffect(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(1, 0))
	m := b.Nodes[0]
	m.Host, m.Leased = fixedHost{m.Host}, m.Host.Addr()
	f, e := &fault.Renumber{Member: lab.Selector{Names: []string{m.Name}}}, b.env("renumber")
	never(t, f, e, "nothing was injected")
	if err := f.Inject(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	until(t, f, e, lab.Unclear)
}
