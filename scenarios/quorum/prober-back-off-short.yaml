# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: prober-back-off-short
title: The same outage, measured every 10 ms
why: >
  This is the failover from prober-back-off, measured every 10 ms with a backoff of 5 ms. What remains is the time
  that the cluster needs: an election timeout and an election.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, probe: 10ms, backoff: 5ms, warmup: 1s}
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
    equal: hash
    within: 10s
expect:
  - outage.kill > 40ms
  - outage.kill < 3s
  - lost == 0
  - linearizable
