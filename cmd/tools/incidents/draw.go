package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// site is how a cluster was set up.
type site struct {
	platform      platform // empty on hosts
	release       string
	members       int
	style         string // flags, variables, file, pod, kubeadm, milvus or apisix
	unit, user    string
	restart       string // the unit's policy
	data, walDir  string
	scheme        string
	login         bool
	snapshotCount int
}

// incident is what a seed draws.
type incident struct {
	seed     uint64
	site     site
	disaster event
	attempts []event // or a second disaster
	act      act
	wayIn    string
	typed    string // the operator's first command, unless the disaster has its own
	bug      string // that is planted in etcdrill
	order    []int  // of the hosts: disasters hit the first ones, and the last one is spared longest
}

const (
	stylePod     = "pod"
	styleKubeadm = "kubeadm" // a real control plane, with the embedded etcd; its release is that of etcdctl
	styleMilvus  = "milvus"  // Compose: an image without a shell, and a bind mount
	styleAPISIX  = "apisix"  // Compose: a start script, a user, a named volume and a restart policy
)

// The ways to the hosts.
const (
	asRoot       = "ssh"
	withPassword = "sudo-password" // and without TCP forwarding
	onTheHost    = "localhost"     // the others over ssh
)

// firstWideSeed is where seeds begin to draw Compose and other ways in. Lower ones stay what the recorded surveys name.
const firstWideSeed = 1000

// firstStrictSeed is where seeds begin to draw all kinds of disasters, and other commands than recover.
const firstStrictSeed = 2000

func (s site) isCompose() bool { return s.style == styleMilvus || s.style == styleAPISIX }

func drawCompose(r *rand.Rand) site {
	s := site{release: pick(r, "3.5.35", "3.6.16"), members: 1, style: styleMilvus, unit: "docker", user: "root", restart: "no",
		data: "/srv/milvus/volumes/etcd", scheme: "http", snapshotCount: pick(r, 5, 10000)}
	if r.IntN(2) == 0 {
		s.style = styleAPISIX
		s.user = "1001"
		s.restart = "always"
		s.data = "/var/lib/docker/volumes/shop_etcd_data/_data/data"
	}
	return s
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// draw takes the disasters in turn, so that any run of seeds has all of them.
func draw(seed uint64, disasters []event) incident {
	r := rand.New(rand.NewPCG(seed, 69))
	turn := seed
	if seed >= firstAccessSeed {
		turn -= firstAccessSeed
	}
	in := incident{seed: seed, disaster: takeInTurn(disasters, turn), site: drawSite(r), typed: typesRecover}
	if strings.HasPrefix(in.disaster.name, styleKubeadm) {
		in.site = site{release: "3.6.16", members: 1, style: styleKubeadm, unit: "kubelet", user: "root", data: "/var/lib/etcd", scheme: "https"}
	}
	for !in.disaster.fits(in.site) {
		in.site = drawSite(r)
	}
	in.wayIn = asRoot
	if seed >= firstWideSeed {
		in.wayIn = pick(r, asRoot, withPassword, onTheHost)
		if seed >= firstStrictSeed && r.IntN(2) == 0 {
			in.wayIn = asRoot // the other ways take much longer
		}
		if compose := drawCompose(r); in.disaster.fits(compose) && r.IntN(2) == 0 {
			in.site = compose
		}
	}
	in.order = r.Perm(in.site.members)
	if seed >= firstStrictSeed && r.IntN(3) == 0 {
		in.typed = pick(r, typesRestore, typesForce, typesQuorum, typesReplace)
	}
	stories := slices.Concat(listSituations(), listAccessFailures())
	isSituation := slices.ContainsFunc(stories, func(e event) bool { return e.name == in.disaster.name })
	if in.disaster.name == noDisaster || in.disaster.name == diskFull || isSituation {
		return in
	}
	if in.disaster.name == twoAtOnce {
		second := findEvent(pick(r, "power-cut", "one-database-torn", "wal-damaged", "wal-missing", "firewall", "port-taken", "quota-reached"))
		in.attempts = []event{in.disaster, second}
		in.disaster = findEvent(pick(r, "one-killed", "one-disk-lost", "one-database-torn", "member-removed", "disk-rolled-back"))
		return in
	}

	attempts := slices.DeleteFunc(listAttempts(), func(e event) bool { return !e.fits(in.site) })
	for _, i := range r.Perm(len(attempts))[:r.IntN(3)] {
		in.attempts = append(in.attempts, attempts[i])
	}
	return in
}

func drawSite(r *rand.Rand) site {
	s := site{
		release:       pick(r, "3.4.23", "3.5.35", "3.5.35", "3.6.16", "3.6.16"),
		members:       pick(r, 1, 1, 3, 3, 3, 3, 3, 5),
		style:         pick(r, "flags", "flags", "variables", "variables", "file", "file", stylePod),
		unit:          pick(r, "etcd", "etcd", "kv-store"),
		user:          pick(r, "root", "etcd", "kv"),
		restart:       pick(r, "no", "on-failure", "always"),
		data:          pick(r, "/var/lib/etcd", "/var/lib/etcd/default", "/srv/kv/data"),
		walDir:        pick(r, "", "", "", "/var/lib/etcd-wal/wal"),
		scheme:        pick(r, "http", "https"),
		login:         r.IntN(4) == 0,
		snapshotCount: pick(r, 5, 10000),
	}
	if s.style == stylePod {
		s.unit = "kubelet"
		s.user = "root"
		s.release = pick(r, "3.5.35", "3.6.16") // Debian's 3.4 needs a libc
	}
	return s
}

func drawSeed(seed uint64, disaster string) (incident, error) {
	hasActs := seed >= firstContainerActSeed || seed >= firstActSeed && seed < firstContainerSeed
	isForOwners := seed >= firstOwnerSeed && seed < firstContainerSeed && seed%3 != 2
	switch {
	case isForOwners && disaster == "":
		return drawForOwners(seed), nil
	case hasActs && disaster == "":
		return drawWithActs(seed), nil
	case seed >= firstContainerSeed:
		return drawOnPlatform(seed, disaster)
	case disaster == "":
		return draw(seed, listDisasters(seed)), nil
	case !slices.ContainsFunc(listDisasters(firstAccessSeed), func(e event) bool { return e.name == disaster }):
		return incident{}, fmt.Errorf("-disaster: there is none named %q", disaster)
	}
	return draw(seed, []event{findEvent(disaster)}), nil
}

func drawAll(seeds, disaster string) (all []incident, err error) {
	for part := range strings.SplitSeq(seeds, ",") {
		from, to, _ := strings.Cut(part, "-")
		first, badFirst := strconv.ParseUint(from, 10, 21)
		last, badLast := strconv.ParseUint(cmp.Or(to, from), 10, 21)
		if badFirst != nil || badLast != nil || last < first {
			return nil, fmt.Errorf("-seeds: %q: expected a number or a range, below two million", part)
		}
		for seed := first; seed <= last; seed++ {
			in, err := drawSeed(seed, disaster)
			if err != nil {
				return nil, err
			}
			all = append(all, in)
		}
	}
	return all, nil
}

func (in incident) String() string {
	s := in.site
	text := fmt.Sprintf("%d: %d x %s %s %s", in.seed, s.members, s.release, s.style, s.scheme)
	if s.platform != "" {
		text += " " + string(s.platform)
	}
	if s.login {
		text += " login"
	}
	if s.walDir != "" {
		text += " wal-dir"
	}
	if in.wayIn != asRoot {
		text += " " + in.wayIn
	}
	text += ": " + in.disaster.name
	for _, a := range in.attempts {
		text += ", " + a.name
	}
	if in.typed != typesRecover {
		text += "; " + in.typed
	}
	if in.act.name != "" {
		text += "; then " + in.act.name
	}
	if in.bug != "" {
		text += "; planted: " + in.bug
	}
	return text
}

func (in incident) countHosts() int {
	if in.site.platform != "" {
		return 1
	}
	if in.disaster.name == gameDayUndone {
		return in.site.members + 1
	}
	return in.site.members
}
