package found

import (
	"path"
	"slices"
)

// IsRivalOf tells that both manifests define the same Pod, so that the kubelet runs only one of them.
func (m Manifest) IsRivalOf(other Manifest) bool {
	isSamePod := m.Pod != "" && m.Pod == other.Pod && m.Namespace == other.Namespace
	return isSamePod && m.File != other.File
}

// matchRivals compares the manifests that have a rival with the running processes, and puts those that match first. Their
// names prove nothing, because a kubelet runs whichever file it has seen change last.
func (r *Reader) matchRivals() {
	var matching, others []Manifest
	for _, m := range r.Host.Manifests {
		m.MatchesProcess = slices.ContainsFunc(r.Host.Manifests, m.IsRivalOf) && r.isRunFrom(m)
		if m.MatchesProcess {
			matching = append(matching, m)
		} else {
			others = append(others, m)
		}
	}
	r.Host.Manifests = append(matching, others...)
}

func (r *Reader) isRunFrom(m Manifest) bool {
	if began, isEtcd := m.FindEtcd(); isEtcd {
		// A restore by hand often changes only the hostPath.
		configured := &Server{Mounts: began.Mounts}
		r.ReadSettings(configured, began)
		return slices.ContainsFunc(r.Host.Servers, func(s *Server) bool {
			return hasSameArguments(s.Argv, configured.Argv) && s.DataDir == configured.DataDir
		})
	}
	return slices.ContainsFunc(r.processes, func(p process) bool {
		argv, err := r.readWords(p.pid, "cmdline")
		if err != nil || len(argv) == 0 {
			return false
		}
		began, isThere := m.FindProgram(path.Base(argv[0]))
		return isThere && hasSameArguments(argv, began.Argv)
	})
}

func hasSameArguments(argv, other []string) bool {
	return len(argv) > 0 && len(other) > 0 && slices.Equal(argv[1:], other[1:])
}
