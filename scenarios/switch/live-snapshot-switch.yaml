# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: live-snapshot-switch
title: Migrate by snapshot while clients keep writing
why: >
  etcdrill blocks all clients before it takes the snapshot, so the snapshot contains every acknowledged write. Until
  the new hosts are serving, neither side accepts writes. Compare live-snapshot-switch-bad, where the snapshot is
  taken too early.
tags: [switch]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: switch
    to: [m4, m5, m6]
    method: snapshot
    cut: 5
    within: 2m
    why: clients are blocked, and the snapshot is taken
  - check: writes
    refused: true
    through: m1, m2, m3
    for: 1s
    within: 10s
  - do: rollback
    within: 2m
    why: the old cluster with all acknowledged writes
  - check: value
    key: color
    is: blue
    through: m1, m2, m3
    within: 20s
  - check: writes
    accepted: true
    within: 20s
    for: 1s
  - do: switch
    to: [m4, m5, m6]
    method: snapshot
    within: 3m
  - check: process
    member: m1, m2, m3
    running: false
    within: 5s
    why: only the new hosts serve
  - check: members
    voters: 3
    listed: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: writes
    accepted: true
    within: 20s
expect:
  - lost == 0
  - linearizable
