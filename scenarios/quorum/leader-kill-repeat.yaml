# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: leader-kill-repeat
title: How long does a failover take? Kill 15 leaders
why: >
  Election timeouts are random, so each failover takes a different amount of time, and one measurement doesn't tell
  you much. The report lists all 15 outages, and no acknowledged write may be lost in any of them.
tags: [quorum]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64, warmup: 1s}
steps:
  - repeat: 15
    steps:
      - break: crash
        member: leader
        as: kill
      - check: leader
        changed: true
        within: 10s
      - check: writes
        accepted: true
        within: 10s
      - heal: kill
      - check: members
        healthy: 3
        within: 10s
expect:
  - outage.kill < 5s
  - elections >= 15
  - lost == 0
  - linearizable
