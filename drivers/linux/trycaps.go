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
	noLinks := make([]string, len(nodes))
	err := lab.Each(nodes, func(i int, to Node) error {
		from := l.raw[(i+1)%len(nodes)]
		ports := l.record.listSharedPorts(i)
		blocked := findBlocked(ctx, from, to, ports, l.Spec.Long(10*time.Second))
		if len(blocked) == 0 {
			return nil
		}

		problem := fmt.Errorf("%s can't reach %s at %s on TCP port %s. If that address is right, open the lab's ports on each host: %s",
			from.Name(), to.Name, to.Addr, joinPorts(blocked, ", "), adviseOpening(ports))
		if slices.Equal(blocked, []int{to.Echo}) {
			noLinks[i] = problem.Error()
			return nil
		}
		return problem
	})
	caps[lab.CapLinks] = cmp.Or(caps[lab.CapLinks], cmp.Or(noLinks...))
	return cmp.Or(ctx.Err(), err)
}

// listSharedPorts lists the ports of a node to which other hosts of the lab connect.
func (r Record) listSharedPorts(i int) (ports []int) {
	n := r.Nodes[i]
	if slices.Contains(r.programs(i), lab.ProgramEtcd) {
		ports = append(ports, n.Front, n.Peer)
	}
	ports = append(ports, n.Echo)
	if slices.Contains(r.programs(i), lab.ProgramAPIServer) {
		ports = append(ports, n.API)
	}
	return ports
}

// findBlocked takes a refusal for that of a firewall only where the agent listens. Nothing else runs yet.
func findBlocked(ctx context.Context, from lab.Host, to Node, ports []int, limit time.Duration) []int {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	blocked := make([]int, len(ports))
	_ = lab.Each(ports, func(i, port int) error {
		listens, err := lab.IsListening(ctx, from, join(to.Addr, port))
		isOfAgent := port == to.Front || port == to.Echo
		if err != nil || isOfAgent && !listens {
			blocked[i] = port
		}
		return nil
	})
	return slices.DeleteFunc(blocked, func(port int) bool { return port == 0 })
}

func adviseOpening(ports []int) string {
	return fmt.Sprintf("`sudo firewall-cmd --add-port=%s/tcp`, or `sudo ufw allow %s/tcp`",
		joinPorts(ports, "/tcp --add-port="), joinPorts(ports, ","))
}

func joinPorts(ports []int, separator string) string {
	var texts []string
	for _, port := range ports {
		texts = append(texts, strconv.Itoa(port))
	}
	return strings.Join(texts, separator)
}
