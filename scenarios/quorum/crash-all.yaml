# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: crash-all
title: "All members are killed at once: is any write lost?"
why: >
  No. A write is acknowledged only after a majority has synced it to its log, so it is still there when the members
  come back. This drill kills processes; for a power failure, see power-off.
tags: [quorum]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 8, rate: 400/s, min-rate: 10/s, keys: 64, reads: 0.1, warmup: 1s}
steps:
  - break: crash
    member: all
    as: blackout
  - check: writes
    refused: true
  - heal: blackout
    why: all at once, because no member is ready without the others
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.blackout < 10s
  - lost == 0
  - linearizable
