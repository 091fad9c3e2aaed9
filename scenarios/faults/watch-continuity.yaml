# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: watch-continuity
title: Does a watch miss events during failures?
why: >
  A watch that reconnects must resume where it left off and deliver every event once and in order. Members are killed,
  paused and cut off, and the leader changes, while several watches run.
tags: [watch, network]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: watch
    name: all
    key: "load/"
    prefix: true
    through: m1, m2, m3
  - do: watch
    name: first
    key: "load/"
    prefix: true
    through: m1
  - break: crash
    member: leader
    as: killed
    for: 500ms
  - check: writes
    accepted: true
    within: 5s
  - break: pause
    member: m1
    as: paused
    for: 700ms
  - check: writes
    accepted: true
    within: 5s
  - break: cut
    member: m1
    clients: true
    as: cut
    for: 700ms
  - check: writes
    accepted: true
    within: 5s
  - do: move-leader
    to: m2
  - break: stop
    member: m1
    as: stopped
    for: 300ms
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - check: watch
    name: all
    complete: true
    events: 100
    within: 15s
  - check: watch
    name: first
    complete: true
    events: 100
    within: 15s
expect:
  - watch
  - revisions
