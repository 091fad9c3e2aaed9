# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-15247
title: A leader that was stuck revokes a living lease
why: >
  This bug is fixed in etcd 3.5.13 and 3.4.31 (etcd#15247). The leader hangs on its disk. The others elect a new one,
  which renews all leases, as a client's keepalive would. The old leader doesn't notice: a lease expires by its own
  clock, and it has the lease revoked when it continues.
tags: [known-bug, versions]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: move-leader
    to: m1
  - do: lease
    name: session
    ttl: 30s
  - do: wait
    for: 24s
    why: the lease ends while the disk hangs
  - break: slow-disk
    member: m1
    delay: 7s
    as: stuck
  - heal: stuck
  - do: wait
    for: 2s
  - check: lease
    name: session
    alive: "true"
    otherwise: the old leader has revoked a lease that the new leader had renewed
