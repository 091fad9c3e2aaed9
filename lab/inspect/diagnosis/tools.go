package diagnosis

import (
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// fitToHost returns the fix of a finding with what its commands need on that host.
func (s *Survey) fitToHost(f Finding) (fix []lab.Advice) {
	hosts := slices.DeleteFunc(slices.Clone(s.Hosts), func(h found.Host) bool { return h.Problem != "" || f.Host != "" && h.Name != f.Host })
	if len(hosts) == 0 {
		return f.Fix
	}
	isOutOfReach := slices.ContainsFunc(hosts[0].Servers, func(s *found.Server) bool { return s.Supervision.NoShell })

	for _, line := range f.Fix {
		tool, _, _ := strings.Cut(line.String(), " ")
		hasTool := slices.ContainsFunc(hosts, func(h found.Host) bool { return !slices.Contains(h.MissingTools, tool) })
		switch install := adviseInstalling(tool); {
		case isOutOfReach && isForHosts(tool): // If it were pasted, it would work on the user's own machine.
			line = lab.Comment("in a container with its volumes and its network: " + line.String())
		case !hasTool && !slices.ContainsFunc(fix, install.Equal):
			fix = append(fix, install)
		}
		fix = append(fix, line)
	}
	return fix
}

func isForHosts(tool string) bool {
	return slices.Contains([]string{"chmod", "chown", "df", "du", "findmnt", "fuser", "ip", "ls", "mv", "ss"}, tool)
}

func adviseInstalling(tool string) lab.Advice {
	if strings.HasPrefix(tool, "etcd") {
		return lab.Comment("the host has no " + tool + ". A copy of etcdrill's Linux binary under that name will do")
	}
	return lab.Comment("the host has no " + tool + ", so install that first")
}
