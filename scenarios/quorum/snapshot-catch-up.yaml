# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-catch-up
title: A member was down too long and gets a full snapshot
why: >
  The leader keeps only a limited part of its log. A member that has missed more gets a snapshot of the
  whole database. By default that takes thousands of entries, so this drill shortens the log.
tags: [quorum]
cluster: {members: 3, heartbeat: 10ms, election: 100ms, snapshot-count: 100, catch-up-entries: 50}
load: {clients: 8, rate: 300/s, min-rate: 10/s, keys: 64, reads: 0.1}
steps:
  - do: move-leader
    to: m1
  - break: crash
    member: m3
    as: away
  - do: seed
    count: 500
    size: 1KiB
  - check: writes
    accepted: true
    for: 2s
    why: several hundred entries, and the leader keeps 150
  - heal: away
  - check: process
    member: m3
    log: applied snapshot
    within: 10s
    why: m3's log shows how it caught up
  - check: lag
    member: m3
    max: 50
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.away < 3s
  - lost == 0
  - linearizable
