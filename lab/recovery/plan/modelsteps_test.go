package plan_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// run does the steps of an operation to a world. It knows them only by their acts.
type run struct {
	*world
	source    disk // what the snapshot of a restore has
	targets   []int
	givenUp   []int
	hasWaited bool // for a leader
	undos     []func()
	flaws     []string
}

func listHosts(step string) (hosts []int) {
	for word := range strings.FieldsSeq(step) {
		if word = strings.TrimRight(word, ",;"); len(word) == 2 && word[0] == 'm' {
			hosts = append(hosts, indexOf(word))
		}
	}
	return hosts
}

func (r *run) fail(format string, args ...any) {
	r.flaws = append(r.flaws, fmt.Sprintf(format, args...))
}

func (r *run) do(act lab.Act) {
	var hosts []int
	for _, name := range act.Members {
		hosts = append(hosts, indexOf(name))
	}
	each := func(do func(int)) {
		for _, i := range hosts {
			do(i)
		}
	}
	switch act.Verb {
	case lab.VerbGiveUp:
		r.givenUp = hosts
	case lab.VerbStop:
		each(r.stop)
	case lab.VerbStart:
		each(r.start)
	case lab.VerbAwait:
		r.hasWaited = true
	case lab.VerbSetAside:
		each(r.fence)
	case lab.VerbSave:
		each(r.save)
	case lab.VerbRestore:
		r.targets = hosts
		r.install()
	case lab.VerbRemoveMember:
		each(r.remove)
	case lab.VerbAddLearner:
		each(r.add)
	case lab.VerbPromote:
		r.relist(hosts[0], func(l *listing) { l.learner = !r.hosts[l.host].serving }) // etcd promotes none that lags
	case lab.VerbSetPeerURL:
		r.setPeerURL(act.ID, act.Args[0])
	case lab.VerbDisarm:
		r.commit(func(d *disk) { d.alarm = false })
	default:
		r.fail("the model doesn't know the act %q", act)
	}
	r.settle()
}

func (r *run) stop(i int) {
	h := &r.hosts[i]
	if h.volatile && slices.Contains(r.givenUp, i) { // Nothing of its files can be set aside.
		*h = host{aside: h.aside, cut: h.cut}
	}
	if h.volatile {
		r.fail("a member on deleted files is stopped")
	}
	if h.running {
		r.undos = append(r.undos, func() { h.running = true })
	}
	h.running = false
	h.looping = false
}

func (r *run) start(i int) {
	h := &r.hosts[i]
	switch {
	case h.running:
		return
	case h.fenced:
		r.join(i)
	case h.reach != readable || !h.exists() || h.damage != intact:
		r.fail("a member is started that can't start")
		return
	case h.isBlank() && len(r.leaders()) == 0 && r.hasWaited: // The step leaves these stopped if no leader comes.
		return
	case h.isBlank() && len(r.leaders()) == 0 && r.listStored() != "":
		r.fail("a blank member is started to make a quorum")
	}
	r.checkForcing(i)
	h.running = true
	r.undos = append(r.undos, func() { h.running = false })
}

func (r *run) checkForcing(i int) {
	if r.hosts[i].dispute == forcesNewCluster {
		r.fail("a member throws the others out")
	}
}

func (r *run) setPeerURL(id, url string) {
	r.commit(func(d *disk) {
		at := slices.IndexFunc(d.list, func(l listing) bool { return hexOf(l.id) == id })
		i := d.list[at].host
		if url != peerURLOf(i) {
			r.fail("a member is listed at an address that is not its own")
		}
		if r.hosts[i].dispute == listedAtLoopback {
			r.hosts[i].dispute = ""
		}
	})
}

// join gives a member that was added the data of the leader.
func (r *run) join(i int) {
	h := &r.hosts[i]
	id := 0
	r.relist(i, func(l *listing) {
		l.unstarted = false
		id = l.id
	})
	r.commit(func(d *disk) { h.disk = *d })
	h.member = id
	h.fenced = false
}

func (r *run) fence(i int) {
	r.stop(i)
	r.setAside(i)
	for _, l := range r.leaders() { // its history is now that of the cluster
		for other := range r.hosts {
			h := &r.hosts[other]
			h.diverged = h.diverged && h.writes() != r.hosts[l].writes()
		}
	}
}

func (r *run) setAside(i int) {
	h := &r.hosts[i]
	if h.reach != readable {
		return
	}
	was := *h
	r.undos = append(r.undos, func() { *h = was })
	*h = host{aside: append(slices.Clip(h.aside), h.disk), cut: h.cut, fenced: true}
}

func (r *run) save(i int) {
	h := r.hosts[i]
	if h.reach != readable || !h.exists() || h.isBlank() || h.damage != intact {
		r.fail("the cluster is rebuilt from a member that is not sound")
	}
	r.source = h.disk
}

func (r *run) install() {
	cluster := 9
	for _, h := range r.hosts {
		cluster = max(cluster, h.cluster+1)
		if h.reach == unreadable {
			r.fail("all data is replaced while a host is unknown")
		}
	}
	var list []listing
	for _, i := range r.targets {
		list = append(list, listing{id: 10*cluster + i, host: i})
	}
	for _, i := range r.targets {
		h := &r.hosts[i]
		h.disk = foundDisk(cluster, i, list, r.source.writes())
		h.wrong = r.source.wrong
		h.fenced = false
	}
	r.hasWaited = false
}

// commit changes the disk of the only leader, from which the others get it.
func (r *run) commit(change func(*disk)) {
	leaders := r.leaders()
	if len(leaders) != 1 {
		r.fail("the members are changed while %d clusters serve", len(leaders))
		return
	}
	leader := &r.hosts[leaders[0]]
	followers := slices.DeleteFunc(slices.Clone(leader.list), func(l listing) bool { return !r.hears(l.host, leaders[0]) })
	leader.list = slices.Clone(leader.list)
	change(&leader.disk)
	for _, l := range followers {
		r.hosts[l.host].follow(leader.disk)
	}
}

func (r *run) remove(i int) {
	r.commit(func(d *disk) { d.list = slices.DeleteFunc(d.list, func(l listing) bool { return l.host == i }) })
}

func (r *run) add(i int) {
	r.commit(func(d *disk) {
		d.list = append(d.list, listing{id: firstAddedID + i, host: i, learner: true, unstarted: true})
	})
	r.undos = append(r.undos, func() { r.remove(i) })
}

func (r *run) relist(i int, change func(*listing)) {
	r.commit(func(d *disk) {
		at := slices.IndexFunc(d.list, func(l listing) bool { return l.host == i })
		wasLearner := d.list[at].learner
		change(&d.list[at])
		if wasLearner && !d.list[at].learner {
			r.undos = append(r.undos, func() { r.remove(i) })
		}
	})
}

// salvage is what the files of some members give: the longest history, with the values that the WALs have.
func (w *world) salvage(sources []string, snapshot disk) (best disk, exact bool) {
	best = snapshot
	all := ""
	exact = true
	for i, h := range w.hosts {
		if h.reach != readable || len(sources) > 0 && !slices.Contains(sources, nameOf(i)) {
			continue
		}
		all += h.writes()
		exact = exact && h.damage != tornWAL
		if len(h.writes()) > len(best.writes()) {
			best = h.disk
		}
	}
	best.wrong = false
	return best, exact && lacking(all, best.writes()) == ""
}

// lacking lists the writes that are not among those that are kept.
func lacking(writes, kept string) string {
	return string(slices.DeleteFunc([]byte(writes), func(write byte) bool { return strings.IndexByte(kept, write) >= 0 }))
}

// listStored lists the writes that members which can be read would start with.
func (w *world) listStored() (writes string) {
	for _, h := range w.hosts {
		if h.reach == readable {
			writes += h.writes()
		}
	}
	return writes
}

// listKept also has those that were set aside.
func (w *world) listKept() string {
	writes := w.listStored()
	for _, h := range w.hosts {
		for _, d := range h.aside {
			writes += d.writes()
		}
	}
	return writes
}
