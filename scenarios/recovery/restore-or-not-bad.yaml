# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-or-not-bad
title: The restore worked, but recent writes are gone
why: >
  One member had lost its disk, and the other two were only down. They still had every acknowledged write,
  but the cluster was restored from an older snapshot. This drill must fail: the report counts the lost
  writes, and restore-or-not shows the right way.
tags: [damage, recovery, quorum, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64}
steps:
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: wait
    for: 500ms
    why: these writes aren't in any snapshot
  - break: wipe
    member: m3
    as: gone
    why: one host has lost its disk
  - break: crash
    member: m1, m2
    as: dead
    why: the other two are down, but have their data
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    within: 60s
    why: overrides etcdrill's refusal
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 15s
    why: no check shows that writes are missing
expect:
  - undone == 0
