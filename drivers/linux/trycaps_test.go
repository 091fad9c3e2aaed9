package linux

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// walledHost gets these answers to its connections, by address.
type walledHost struct {
	lab.Host
	answers map[string]error
}

func (walledHost) Name() string { return "m1" }

func (h walledHost) Dial(_ context.Context, addr string) (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, h.answers[addr]
}

func TestLabTriesItsPorts(t *testing.T) {
	const advice = "`firewall-cmd --add-port=2379/tcp --add-port=2380/tcp --add-port=2385/tcp` or `ufw allow 2379,2380,2385/tcp`"
	for name, c := range map[string]struct {
		port             string
		answer           error
		refused, noLinks bool
	}{
		"etcd doesn't listen yet":  {port: "2380", answer: syscall.ECONNREFUSED},
		"firewalld rejects peers":  {port: "2380", answer: syscall.EHOSTUNREACH, refused: true},
		"the agent resets clients": {port: "2379", answer: syscall.ECONNRESET},
		"iptables rejects probes":  {port: "2385", answer: syscall.ECONNREFUSED, noLinks: true},
		"ufw drops only probes":    {port: "2385", answer: context.DeadlineExceeded, noLinks: true},
	} {
		h := walledHost{answers: map[string]error{"192.0.2.2:" + c.port: c.answer}}
		l := &linuxLab{Cluster: &lab.Cluster{}, raw: []lab.Host{h, h}}
		l.record.Spec.Members = 2
		l.record.Nodes = []Node{{Name: "m1", Addr: "192.0.2.1", Ports: PortsAt(0)}, {Name: "m2", Addr: "192.0.2.2", Ports: PortsAt(0)}}
		caps := lab.Capabilities{}

		err := l.tryPorts(t.Context(), caps)
		said := caps[lab.CapLinks]
		if (err != nil) != c.refused || (said != "") != c.noLinks {
			t.Errorf("%s: got %v, and for links %q", name, err, said)
		}
		if err != nil {
			said = err.Error()
		}
		isClear := strings.Contains(said, "m1 can't reach 192.0.2.2:"+c.port) && strings.Contains(said, advice)
		if said != "" && !isClear {
			t.Errorf("%s: it says %q", name, said)
		}
	}
}
