# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: survivor-quarantine
title: "Three of five disks are lost: salvage what is left"
why: >
  etcdrill takes the member with the longer log, starts a copy of its data as an isolated cluster, and
  restores a snapshot of it on all hosts. The original directories stay unchanged. The report counts
  acknowledged writes that neither member had.
tags: [recovery, quorum, teaching]
cluster: {members: 5, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: m5
    as: left-behind
    why: its log ends here
  - do: wait
    for: 500ms
  - do: put
    key: order/1
    value: green
  - check: value
    key: order/1
    is: green
    through: m4
    within: 10s
  - break: wipe
    member: m1, m2, m3
    as: gone
  - break: crash
    member: m4
    as: dead
  - do: recover-quorum
    within: 90s
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 5
    voters: 5
    equal: hash
    cluster: other
    within: 15s
  - check: value
    key: order/1
    is: green
    through: all
    within: 10s
    why: m4 was chosen, because m5 does not have this write
expect:
  - lost == 0
  - undone <= 2000
  - linearizable
  - revisions
