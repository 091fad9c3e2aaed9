package linux

import (
	"context"
	"net"
	"testing"
	"testing/synctest"

	"github.com/etcdrill/etcdrill/lab"
)

// tunnelledHost has one connection, which ends with its power.
type tunnelledHost struct {
	lab.Host
	near, far net.Conn
}

func (h tunnelledHost) Dial(context.Context, string) (net.Conn, error) { return h.near, nil }
func (h tunnelledHost) PowerOff(context.Context) error                 { return h.far.Close() }
func (h tunnelledHost) PowerOn(context.Context) error                  { return nil }

func TestATunnelToADeadHostHangsUntilItBoots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h tunnelledHost
		h.near, h.far = net.Pipe()
		p := &power{Power: h}
		conn, _ := p.dial(t.Context(), h, "")
		ended := make(chan error, 1)
		go func() {
			_, err := conn.Read(make([]byte, 1))
			ended <- err
		}()

		_ = p.PowerOff(t.Context())
		synctest.Wait()
		if _, err := conn.Write([]byte("ping")); err != nil || len(ended) > 0 {
			t.Errorf("the client has learned of the power cut: %v", err)
		}
		_ = p.PowerOn(t.Context())
		if <-ended == nil {
			t.Error("the connection has survived the boot")
		}
	})
}
