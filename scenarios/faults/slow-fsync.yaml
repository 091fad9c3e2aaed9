# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: slow-fsync
title: The leader changes whenever its disk stalls
why: >
  A leader that is waiting for its disk sends no heartbeats. If one fsync takes longer than the election timeout, the
  others elect a new leader. Writes are fast again, because the slow disk now belongs to a follower.
tags: [disk]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - break: slow-disk
    member: leader
    file: wal
    call: sync
    delay: 500ms
    as: slow
  - check: leader
    changed: true
    within: 15s
  - check: writes
    accepted: true
    within: 5s
  - heal: slow
  - check: members
    healthy: 3
    equal: hash
    within: 15s
expect:
  - elections >= 1
  - outage.slow < 10s
