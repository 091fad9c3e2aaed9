# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wan-right-ticks
title: Which timeouts suit members in distant regions?
why: >
  Set the heartbeat interval to about one round trip and the election timeout to more than ten round trips: here 200
  ms and 3 s. Writes are as slow as the network, but the leader is stable.
tags: [network, leader-election]
cluster: {members: 3, heartbeat: 200ms, election: 3s}
load: {clients: 4, rate: 50/s, min-rate: 10/s, keys: 32, timeout: 3s}
steps:
  - break: slow
    member: all
    delay: 80ms
    jitter: 20ms
    loss: 0.01
    as: far
  - check: writes
    accepted: true
    within: 10s
    for: 4s
  - check: leader
    same: true
  - check: term
    same: true
  - heal: far
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - elections == 0
  - outage.far < 3s
  - latency.p95 > 80ms
