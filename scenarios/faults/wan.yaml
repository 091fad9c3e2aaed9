# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wan
title: Distant members with the default timeouts
why: >
  The network adds 80 ms in each direction and drops 1% of packets. Every write takes longer than a round trip. The
  default heartbeat interval is 100 ms and the election timeout 1 s, and the report counts the elections that result.
tags: [network]
cluster: {members: 3}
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
  - heal: far
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.far < 8s
  - latency.p95 > 80ms
