# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: slow-leader
title: All writes are slow, but no member is down
why: >
  Every write waits for the leader's disk. Find the slow disk by comparing the members' fsync times, then move
  leadership to another member. The slow disk then belongs to a follower and does not delay writes.
tags: [disk, teaching]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: slow-disk
    member: m1
    file: wal
    call: sync
    delay: 200ms
    as: slow
  - check: writes
    accepted: true
    within: 5s
    for: 2s
  - do: move-leader
    to: m2
    why: fixes the latency without downtime
  - check: writes
    accepted: true
    through: m2, m3
    within: 5s
    for: 2s
  - check: leader
    is: m2
    within: 5s
  - heal: slow
  - check: members
    healthy: 3
    equal: hash
    within: 15s
expect:
  - latency.max > 150ms
  - outage.slow < 5s
