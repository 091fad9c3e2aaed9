package linux

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/rpc"
	"github.com/etcdrill/etcdrill/lab"
)

// tryCapabilities takes away those that fail on the hosts. The agents must run.
func (l *linuxLab) tryCapabilities(ctx context.Context, caps lab.Capabilities) error {
	try := func(c lab.Capability, n Node, method string) error {
		if caps[c] != "" {
			return nil
		}
		why := ""
		err := l.agents[n.Name].Do(ctx, method, rpc.Params{}, &why)
		caps[c] = why
		return err
	}
	if err := try(lab.CapTrace, l.record.Nodes[0], rpc.MethodTrace); err != nil {
		return err
	}
	for _, n := range l.record.Nodes {
		if !n.simulatesCuts {
			continue
		}
		if err := try(lab.CapPower, n, rpc.MethodPowerCut); err != nil {
			return err
		}
	}

	if l.record.isFound() || !l.record.Tunnel || len(l.raw) == 1 {
		return nil
	}
	return l.tryPorts(ctx, caps)
}

func isContainer(ctx context.Context, h lab.Host) bool {
	_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"systemd-detect-virt", "--container"}})
	return err == nil
}

// tryPorts connects to each host from the next one. Only faults of links need the port of the echo.
func (l *linuxLab) tryPorts(ctx context.Context, caps lab.Capabilities) error {
	nodes := l.record.Nodes
	fatal := make([]error, len(nodes))
	noLinks := make([]string, len(nodes))
	_ = lab.Each(nodes, func(i int, to Node) error {
		from := l.raw[(i+1)%len(nodes)]
		ports := l.record.listSharedPorts(i)
		blocked := findBlocked(ctx, from, to, ports, l.Spec.Long(10*time.Second))
		problem := fmt.Errorf("%s can't reach %s. If that address is right, run as root on each host %s",
			from.Name(), join(to.Addr, blocked), adviseOpening(ports))
		switch blocked {
		case 0:
		case to.Echo:
			noLinks[i] = problem.Error()
		default:
			fatal[i] = problem
		}
		return nil
	})
	caps[lab.CapLinks] = cmp.Or(caps[lab.CapLinks], cmp.Or(noLinks...))
	return cmp.Or(ctx.Err(), cmp.Or(fatal...))
}

// listSharedPorts lists the ports of a node to which other hosts of the lab connect, the least important last.
func (r Record) listSharedPorts(i int) (ports []int) {
	n := r.Nodes[i]
	if slices.Contains(r.programs(i), lab.ProgramEtcd) {
		ports = append(ports, n.Front, n.Peer)
	}
	if slices.Contains(r.programs(i), lab.ProgramAPIServer) {
		ports = append(ports, n.API)
	}
	return append(ports, n.Echo)
}

// findBlocked returns the first port that can't be reached, or 0. Only the echo accepts connections so far.
func findBlocked(ctx context.Context, from lab.Host, to Node, ports []int, limit time.Duration) int {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	blocked := make([]int, len(ports))
	_ = lab.Each(ports, func(i, port int) error {
		if port == to.Front { // the agent resets its connections until etcd runs, which sshd reports like any failure
			return nil
		}
		listens, err := lab.IsListening(ctx, from, join(to.Addr, port))
		if err != nil || port == to.Echo && !listens {
			blocked[i] = port
		}
		return nil
	})
	return cmp.Or(blocked...)
}

func adviseOpening(ports []int) string {
	var texts []string
	for _, port := range ports {
		texts = append(texts, strconv.Itoa(port))
	}
	return fmt.Sprintf("`firewall-cmd --add-port=%s/tcp` or `ufw allow %s/tcp`",
		strings.Join(texts, "/tcp --add-port="), strings.Join(texts, ","))
}
