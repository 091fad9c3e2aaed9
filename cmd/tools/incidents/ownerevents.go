package main

import (
	"fmt"
	"slices"
)

// firstOwnerSeed is where two of three seeds begin to draw the disasters of this file. They are about how an owner keeps the hosts.
const firstOwnerSeed = 6000

func keepsWALInside(s site) bool { return s.walDir == "" }

func isUnitOfThree(s site) bool { return hasBinary(s) && s.members == 3 && keepsWALInside(s) }

// listOwnerDisasters has whole stories, so no attempt follows them.
func listOwnerDisasters() []event {
	return []event{
		{"disk-full-and-wal-damaged", isUnitOfThree, func(s *scene) {
			s.damage(s.first(), "stop; spoil_record $wal/*.wal 1100")
			fillDisk(s, s.first())
		}},
		{"disk-full-and-data-lost", isUnitOfThree, func(s *scene) {
			s.hitFirst(loseDisk)
			fillDisk(s, s.first())
		}},
		{"disk-full-on-survivor", isUnitOfThree, func(s *scene) {
			s.on(s.most(), loseDisk)
			fillDisk(s, s.last())
		}},
		{"data-in-runtime-directory", isUnitOfThree, keepInRuntimeDirectory}, // mantl#737
		{"stop-deletes-data", isUnitOfThree, func(s *scene) {
			s.on(s.most(), loseDisk)
			s.on(s.last(), "delete_at_next_stop")
		}},
		{"listed-at-localhost", isUnitOfThree, func(s *scene) { relist(s, "localhost:2380") }}, // kubeadm#2071
		{"listed-at-wrong-port", isUnitOfThree, func(s *scene) { relist(s, s.hosts[0].address+":2390") }},
		{"settings-copied", isUnitOfThree, func(s *scene) {
			other := s.last()[0].address
			s.on(s.first(), "stop; set_up initial-advertise-peer-urls=$scheme://"+other+":2380")
			blockPeers(s)
			s.on(s.first(), "start")
		}},
		{"drop-in-and-disk-lost", isUnitOfThree, func(s *scene) {
			s.on(s.hosts, "add_drop_in")
			s.hitFirst(loseDisk + "; start")
		}},
		{"drop-in-and-most-disks-lost", isUnitOfThree, func(s *scene) {
			s.on(s.hosts, "add_drop_in")
			s.on(s.most(), loseDisk)
		}},
		{"drop-in-and-forced-flag", allOf(isUnitOfThree, func(s site) bool { return !hasFlags(s) }), func(s *scene) {
			s.on(s.hosts, "add_drop_in; "+loseDisk)
			s.on(s.first(), "set_up force-new-cluster=true")
			s.expect(s.first(), "force-new-cluster is set", "take_out force-new-cluster")
		}},
	}
}

func fillDisk(s *scene, hosts []*host) {
	s.truth.causes = append(s.truth.causes, diskFull)
	s.on(hosts, `stop; mkdir /srv/moved; find $data -mindepth 1 -maxdepth 1 -exec mv -t /srv/moved {} +
		mount -t tmpfs -o size=400m,mode=700 disk $data; cp -a /srv/moved/. $data; rm -r /srv/moved; give
		cat /dev/zero >$data/core || :; start`)
	s.expect(hosts, `its disk is full|data disk has \d+ MiB free|\d+ ?[KM]?i?B free`, "rm $data/core")
}

// keepInRuntimeDirectory leaves one member running, whose data systemd deletes when it stops.
func keepInRuntimeDirectory(s *scene) {
	const dir = "/run/incident-data"
	s.on(s.hosts, "stop; mv $data "+dir)
	s.site.data = dir
	s.on(s.hosts, `set_up data-dir=$data; drop_in runtime RuntimeDirectory=incident-data RuntimeDirectoryMode=0700; start; retry 60 ctl get x`)
	s.on(s.most(), "stop")
	s.expect(s.hosts, "RuntimeDirectory", "drop_in preserve RuntimeDirectoryPreserve=yes")
}

// relist gives the first member a wrong peer URL in the member list, and restarts it so that its connections end.
func relist(s *scene, wrong string) {
	s.on(s.last(), fmt.Sprintf(`retry 40 ctl member update "$(ctl member list | grep -F //%s:2380 | cut -d, -f1)" --peer-urls $scheme://%s`,
		s.hosts[0].address, wrong))
	s.on(s.first(), "stop; start")
}

// drawForOwners takes the disasters in turn. In every other one, a second cause hits another host.
func drawForOwners(seed uint64) incident {
	disasters := listOwnerDisasters()
	turn := (seed-firstOwnerSeed)/3*2 + seed%3
	in := draw(seed, []event{takeInTurn(disasters, turn)})
	in.attempts = nil
	in.typed = typesRecover

	if turn%2 == 1 { // The number of disasters is odd, so each comes with and without one.
		seconds := slices.DeleteFunc(selectEvents(listFailures(), "port-taken", "binary-missing", "firewall"),
			func(e event) bool { return e.name == "firewall" && in.disaster.name == "settings-copied" })
		in.attempts = []event{findEvent(twoAtOnce), takeInTurn(seconds, turn/2)}
	}
	return in
}
