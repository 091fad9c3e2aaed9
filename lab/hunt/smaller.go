package hunt

import (
	"slices"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// listSmaller lists drills that do a little less than one, the boldest first. All of them are valid.
func listSmaller(text string, catalog lab.Catalog) []string {
	f, err := readFile(text)
	if err != nil {
		return nil
	}
	var out []string
	add := func(f file) {
		now := writeFile(withEnd(withExpectedMembers(f)))
		d, err := drill.Parse("", []byte(now), catalog, nil)
		if err == nil && d.Cluster.Valid() == nil && replacesDisks(f) && now != text && !slices.Contains(out, now) {
			out = append(out, now)
		}
	}
	steps := stepsOf(f, "steps")
	for size := len(steps) / 2; size > 0; size /= 2 {
		for from := 0; from < len(steps); from += size {
			add(withSteps(f, "steps", withoutSteps(steps, from, min(from+size, len(steps)))))
		}
	}
	add(with(with(f, "load", nil), "expect", nil))
	for i, s := range steps {
		if inner := stepsOf(s, "steps"); len(inner) > 0 {
			add(withSteps(f, "steps", slices.Concat(steps[:i], inner, steps[i+1:])))
		}
	}
	cluster, _ := valueOf(f, "cluster").(file)
	members, _ := strconv.Atoi(textOf(cluster, "members"))
	for n := 1; n < members; n++ {
		add(with(f, "cluster", with(cluster, "members", n)))
	}
	flags, _ := valueOf(cluster, "flags").(file)
	add(with(f, "cluster", with(cluster, "flags", nil)))
	for _, i := range flags {
		less := any(with(flags, i.Key.(string), nil))
		if len(flags) == 1 {
			less = nil
		}
		add(with(f, "cluster", with(cluster, "flags", less)))
	}
	for _, key := range []string{"snapshot-count", "catch-up-entries", "spares"} {
		add(with(f, "cluster", with(cluster, key, nil)))
	}
	if load, ok := valueOf(f, "load").(file); ok {
		add(with(f, "load", with(load, "clients", 1)))
		for _, key := range []string{"keys", "size", "deletes", "txns"} {
			add(with(f, "load", with(load, key, nil)))
		}
	}
	for i, s := range steps {
		now := slices.Clone(steps)
		for _, now[i] = range listShorter(s) {
			add(withSteps(f, "steps", now))
		}
		for _, now[i] = range listFewer(s) { // these stay valid, and parsing them all would take longer than a run
			out = append(out, writeFile(withSteps(f, "steps", now)))
		}
	}
	return out
}

// replacesDisks tells whether each member that loses its disk is removed afterwards. If not, several may
// lose their disks, and then data is lost without any bug.
func replacesDisks(f file) bool {
	steps := stepsOf(f, "steps")
	for i, s := range steps {
		if textOf(s, "break") == "wipe" && !slices.ContainsFunc(steps[i:], func(later file) bool {
			return textOf(later, "do") == "member-remove" && textOf(later, "member") == textOf(s, "member")
		}) {
			return false
		}
	}
	return true
}

// withoutSteps leaves out some steps, the heals of their faults, and the checks of their watches.
func withoutSteps(steps []file, from, to int) []file {
	gone := map[string]bool{}
	for _, s := range steps[from:to] {
		if as := textOf(s, "as"); as != "" {
			gone[as] = true
		}
		if textOf(s, "do") == "watch" {
			gone[textOf(s, "name")] = true
		}
	}
	return slices.DeleteFunc(slices.Concat(steps[:from], steps[to:]), func(s file) bool {
		return gone[textOf(s, "heal")] || textOf(s, "check") == "watch" && gone[textOf(s, "name")]
	})
}

// listShorter lists forms of a step that take less time, or say less.
func listShorter(s file) []file {
	var out []file
	if n, err := strconv.Atoi(textOf(s, "count")); err == nil && n > 1 {
		out = append(out, with(s, "count", max(1, n/10)))
	}
	if n, err := strconv.Atoi(textOf(s, "repeat")); err == nil && n > 2 {
		out = append(out, with(s, "repeat", 2))
	}
	if textOf(s, "do") == "requests" {
		out = append(out, with(s, "through", nil))
	}
	if textOf(s, "break") != "" && textOf(s, "for") != "" {
		out = append(out, with(s, "for", "50ms"))
	}
	for _, key := range []string{"physical", "rolling", "when", "copies", "progress", "from-revision"} {
		out = append(out, with(s, key, nil))
	}
	return out
}
