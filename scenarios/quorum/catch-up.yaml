# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: catch-up
title: A restarted member catches up from the log
why: >
  A member that was down has missed writes. The leader still has these writes in its log and sends them. If
  the log is too short, the leader sends a whole snapshot: see snapshot-catch-up.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: crash
    member: m3
    as: away
  - do: put
    key: order/1
    value: green
  - check: writes
    accepted: true
    for: 500ms
    why: two of three members keep writing, so m3 falls behind
  - check: process
    member: m3
    running: false
    why: m3 has missed all of these writes
  - heal: away
  - check: value
    key: order/1
    is: green
    through: m3
    within: 10s
  - check: value
    key: order/1
    is: green
    through: m3
    serializable: true
    within: 10s
    why: a serializable read shows m3's own data
  - check: lag
    member: m3
    max: 20
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.away < 3s
  - lost == 0
  - linearizable
