# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: serial-start-deadlock
title: Start all members after a full shutdown
why: >
  No member is ready before there is a quorum. Start all members at the same time and wait for readiness afterwards.
  Starting them one by one hangs forever: see serial-start-deadlock-bad.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: all
    as: blackout
  - do: start
    member: m1, m2, m3
    ready: true
    within: 15s
    why: etcdrill starts all three, then waits until they are ready
  - check: writes
    accepted: true
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - lost == 0
  - linearizable
