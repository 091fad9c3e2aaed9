# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: cert-wrong-san
title: "A member is refused: its certificate is for another host"
why: >
  The certificate is from the right CA and has not expired, but it was issued for a different address, for example
  after a move. The member is refused when it connects to others, and also when others connect to it. Only new
  connections are affected.
tags: [security]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: certificate
    member: m3
    pair: peer
    how: wrong-names
    as: elsewhere
  - check: health
    member: m3
    path: readyz
    for: 1s
    why: open connections stay open
  - check: certificate
    member: m3
    finds: certificate is valid for 198.51.100.1
  - do: restart
    member: m3
  - check: health
    member: m3
    path: readyz
    status: 503
    within: 10s
    for: 1s
  - check: process
    member: m1
    log: rejected connection on peer endpoint.*198\.51\.100\.1
    within: 10s
    why: m1 refuses connections from m3
  - check: process
    member: m1
    log: prober.*certificate is valid for 198\.51\.100\.1
    within: 40s # etcd logs about a peer that was healthy only every 30 s
    why: m1 does not accept m3's certificate either
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - heal: elsewhere
    why: healing puts the right certificate back, and m3 needs no restart
  - check: health
    member: m3
    path: readyz
    within: 20s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.elsewhere < 3s
