# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: defrag-pause
title: Writes stop during a defragmentation
why: >
  A member doesn't respond while it copies its database. If it is the leader, the whole cluster waits, and the larger
  the database, the longer the wait. Defragment one member at a time and the leader last, ideally after moving
  leadership away from it.
tags: [disk, teaching]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: seed
    count: 30000
    size: 1KiB
  - do: defrag
    member: leader
    why: the wrong order, to measure the outage
  - check: leader
    exists: true
    within: 5s
  - check: writes
    accepted: true
    within: 5s
  - do: delete
    key: seed/
    prefix: true
  - do: compact
    physical: true
  - do: defrag
    why: all members, one at a time, the leader last
  - check: db-size
    below: 20MiB
    within: 10s
    why: only a defragmentation gives the 30 MiB back
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - latency.max > 30ms
  - outage < 5s
