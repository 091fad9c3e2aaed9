package diagnosis

import (
	"fmt"
	"path"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
)

// explainManifests finds Pods that have several manifests. The kubelet runs one of them.
func explainManifests(h *found.Host) (out []Finding) {
	for i, m := range h.Manifests {
		if slices.ContainsFunc(h.Manifests[:i], m.IsRivalOf) {
			continue
		}
		rivals := []found.Manifest{m}
		for _, other := range h.Manifests {
			if m.IsRivalOf(other) {
				rivals = append(rivals, other)
			}
		}
		if len(rivals) > 1 {
			out = append(out, explainRivals(h.Name, rivals))
		}
	}
	return out
}

// explainRivals advises to move only files without which the kubelet runs the same Pod as now. Any other may name other data.
func explainRivals(host string, rivals []found.Manifest) Finding {
	files := listFiles(rivals)
	what := fmt.Sprintf("several manifests define the Pod %s, and the kubelet runs only one of them: %s", rivals[0].Pod, lab.JoinAll(files))
	f := newFinding(Now, host, what, nil, manifestCopies)
	compare := query("diff", files[0], files[1])

	inUse, isKnown := findManifestInUse(rivals)
	switch {
	case !isKnown:
		f.What += ". etcdrill can't tell which"
		return f.adding(compare, lab.Comment("move none of them until you know which one has the right settings and data directory"))
	case !hasUsualName(inUse) && slices.ContainsFunc(rivals, hasUsualName):
		f.What += ". The running process came from " + inUse.File + ", so changes to the usual file have no effect"
		return f.adding(compare, lab.Comment("without the copy, the Pod restarts with the other file's settings and data directory. "+
			"If you don't want that, give the usual file the content of the copy first"))
	}

	if inUse.MatchesProcess {
		f.What += ". The running process has the settings of " + inUse.File
	}
	for _, file := range files {
		if file != inUse.File {
			f = f.adding(propose(lab.VerbUnblock, lab.ObjectManifest, file))
		}
	}
	return f
}

// findManifestInUse returns one with the content from which the Pod runs. Equal files need no process to tell that.
func findManifestInUse(rivals []found.Manifest) (inUse found.Manifest, isKnown bool) {
	candidates := slices.DeleteFunc(slices.Clone(rivals), func(m found.Manifest) bool { return !m.MatchesProcess })
	if len(candidates) == 0 {
		candidates = rivals
	}
	inUse = candidates[max(0, slices.IndexFunc(candidates, hasUsualName))]
	differs := func(m found.Manifest) bool { return m.Checksum != inUse.Checksum }
	return inUse, !slices.ContainsFunc(candidates, differs)
}

func hasUsualName(m found.Manifest) bool { return path.Base(m.File) == m.Pod+".yaml" }

func listFiles(manifests []found.Manifest) (files []string) {
	for _, m := range manifests {
		files = append(files, m.File)
	}
	return files
}
