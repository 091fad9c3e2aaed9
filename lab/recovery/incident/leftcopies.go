package incident

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

// This file shows and offers the copies of the data that operations have left which did not succeed.

// assessWithLeftCopies plans as if the best snapshot among those copies was given, unless the user has given one.
func (r *Recovery) assessWithLeftCopies(bare *lab.Cluster, assess func() (*Assessment, error)) (*Assessment, error) {
	all, err := operation.List(bare)
	if err != nil {
		return nil, err
	}
	var copies []operation.Copy
	for _, s := range operation.ListSetbacks(all) {
		copies = append(copies, operation.ListLocalCopies(bare, s)...)
	}
	if r.Restore.File == "" && r.Restore.Store == "" {
		r.Restore.File = chooseSnapshot(copies)
		defer func() { r.Restore.File = "" }()
	}

	a, err := assess()
	if err != nil || a.Verdict == lab.Pass {
		return a, err
	}
	for _, left := range copies {
		what := "an operation that did not succeed has left " + left.String()
		a.Findings = append(a.Findings, diagnosis.Finding{Urgency: diagnosis.Soon, What: what, Fix: left.AdviseUse(bare)})
	}
	return a, nil
}

// chooseSnapshot returns the file with the highest revision, or "". It passes over what a restore has prepared for the members,
// because that has a raised revision.
func chooseSnapshot(copies []operation.Copy) (best string) {
	highest := int64(1) // A database that never had a key has that.
	for _, left := range copies {
		isPrepared := strings.HasPrefix(filepath.Base(left.Path), "restore-")
		if !isPrepared && left.Revision > highest {
			best, highest = left.Path, left.Revision
		}
	}
	return best
}

// explainWayOut says where the data of an interrupted operation is, and how to give up on it.
func explainWayOut(ctx context.Context, c *lab.Cluster, open operation.State) []diagnosis.Finding {
	copies, unread := operation.FindCopies(ctx, c, open)
	var findings []diagnosis.Finding
	for _, left := range copies {
		findings = append(findings, diagnosis.Finding{Urgency: diagnosis.Soon, What: "it has left " + left.String()})
	}
	if unread != nil {
		what := "not all hosts could be searched for its copies of the data: " + unread.Error()
		findings = append(findings, diagnosis.Finding{Urgency: diagnosis.Soon, What: what})
	}
	what := "if it can't be ended, give up on it. That deletes nothing, and recover then offers its copies of the data"
	return append(findings, diagnosis.Finding{Urgency: diagnosis.Soon, What: what, Fix: []lab.Advice{operation.AdviseAbandon(c)}})
}
