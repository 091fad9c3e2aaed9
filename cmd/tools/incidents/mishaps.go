package main

import "fmt"

// diskFull is followed by no attempt, because those need room.
const diskFull = "disk-full"

// listMishaps has disasters of hosts and settings. The comments name the public threads that they are modelled on.
func listMishaps() []event {
	return []event{
		{diskFull, allOf(hasBinary, keepsWALInside), func(s *scene) { // etcd#4744
			fillDisk(s, s.first())
		}},
		{"snap-files-empty", func(s site) bool { return s.snapshotCount == 5 }, func(s *scene) { // etcd#4220
			s.damage(s.most(), "crash; truncate -s 0 $data/member/snap/*.snap; start")
		}},
		{"restored-beside-old-wal", func(s site) bool { return s.walDir != "" }, func(s *scene) { // etcd#9109
			s.on(s.hosts, "stop")
			s.damage(s.hosts, `(wal_dir= wal=$data/member/wal; restore $cluster); start`)
		}},
		{"listed-with-https", isPlainTrio, func(s *scene) { // etcd#7585
			s.on(s.last(), `ctl member list | while IFS=', ' read -r id _ _ url _; do
				quickly member update $id --peer-urls ${url/http/https} || :; done`)
		}},
		{"one-peer-with-tls", isPlainTrio, func(s *scene) { // etcd-druid#886
			s.issueCertificates(inHalfAYear)
			s.hitFirst("stop; use_tls peer-; start")
		}},
		{"variable-shadowed", hasFlags, func(s *scene) { // etcd#11298
			s.on(s.most(), `stop; mkdir /etc/systemd/system/$unit.service.d
				printf '[Service]\nEnvironment=ETCD_NAME=n%s\n' $n >/etc/systemd/system/$unit.service.d/name.conf; systemctl daemon-reload; start`)
			s.expect(s.most(), "one of its settings is invalid", "rm /etc/systemd/system/$unit.service.d/name.conf; systemctl daemon-reload")
		}},
		{"binary-downgraded", func(s site) bool { return hasBinary(s) && s.release == "3.6.16" }, func(s *scene) { // kubernetes#54027
			s.on(s.most(), "stop; ln -sf /opt/releases/v3.5.35/etcd /usr/local/bin/; start")
			s.expect(s.most(), "older than its data", "ln -sf $bin/etcd /usr/local/bin/")
		}},
		{"key-unreadable", allOf(hasTLS, hasUser), func(s *scene) { // etcd#12930
			s.on(s.most(), "stop; chown root $pki/server.key; start")
			s.expect(s.most(), "doesn't have permission", "chown $user $pki/server.key")
		}},
		{"too-many-open-files", hasBinary, func(s *scene) { // etcd#1959
			s.on(s.first(), `runuser -u $user -- prlimit --pid $(find_pid) --nofile=8:`)
			s.expect(s.first(), "open files|file descriptors", `runuser -u $user -- prlimit --pid $(find_pid) --nofile=1024:`)
		}},
		{"name-used-twice", isPlainTrio, func(s *scene) { // etcd#5244
			taken := fmt.Sprint("n", s.last()[0].number)
			s.on(s.last(), fmt.Sprintf("retry 40 remove_member %s; retry 40 ctl member add %s --peer-urls http://%[1]s:2380",
				s.hosts[0].address, taken))
			s.hitFirst(fmt.Sprintf("stop; wipe; set_up name=%s initial-cluster=${cluster/$name=/%[1]s=} initial-cluster-state=existing; start",
				taken))
			s.expect(s.first(), "member name .* is used by", "set_up name=$name initial-cluster=$cluster")
		}},
	}
}
