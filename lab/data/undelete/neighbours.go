package undelete

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// matchedNames are the names that a prefix matches, see etcd.CompleteName.
type matchedNames struct {
	prefix string
	first  []string // in order, one more than are shown
}

const namesShown = 4

func (n *matchedNames) add(key string) {
	name := etcd.CompleteName(n.prefix, key)
	if i, found := slices.BinarySearch(n.first, name); !found && i <= namesShown {
		n.first = slices.Insert(n.first, i, name)
		n.first = n.first[:min(len(n.first), namesShown+1)]
	}
}

func (n *matchedNames) String() string {
	var quoted []string
	for _, name := range n.first {
		quoted = append(quoted, strconv.Quote(name))
	}
	if len(quoted) > namesShown {
		quoted[namesShown] = "and more"
	}
	return strings.Join(quoted, ", ")
}

// checkNeighbours points out a prefix that ends inside a name and matches several. It asks only if
// the restore would change more than what was probably meant. saved are the snapshot's keys with the
// prefix. Those that only the cluster has are among the changes.
func (r *RestorePrefix) checkNeighbours(e *lab.Env, saved iter.Seq[string], changes []Key) error {
	if !r.Exact && !etcd.EndsInsideName(r.Prefix) {
		return nil
	}
	names := matchedNames{prefix: r.Prefix}
	var isKey, isDirectory bool
	see := func(key string) {
		names.add(key)
		isKey, isDirectory = isKey || key == r.Prefix, isDirectory || strings.HasPrefix(key, r.Prefix+"/")
	}
	for key := range saved {
		see(key)
	}
	if r.Exact {
		if !isKey {
			return lab.Failf("snapshot %s has no key %q, or only with a lease, so it can't be restored", r.Snapshot, r.Prefix)
		}
		return nil
	}
	changesOthers := false
	for _, c := range changes {
		key := c.Key.Key
		see(key)
		changesOthers = changesOthers || key != r.Prefix && !strings.HasPrefix(key, r.Prefix+"/")
	}
	if len(names.first) < 2 {
		return nil
	}
	var meant string
	switch {
	case isDirectory:
		meant = fmt.Sprintf("You probably mean --prefix %s with a slash at the end.", lab.Quote([]string{r.Prefix + "/"}))
	case isKey:
		meant = fmt.Sprintf("You probably mean --prefix %s --exact, which restores only that key.", lab.Quote([]string{r.Prefix}))
	default:
		meant = "If you mean one of them, give its full name as the prefix."
	}
	warning := fmt.Sprintf("prefix %q ends inside a name and matches %s. %s", r.Prefix, &names, meant)
	if !changesOthers || r.Yes || r.Ask == nil {
		e.Note("", "%s", warning)
		return nil
	}
	return r.Ask("The " + warning + " Restore all of them?")
}
