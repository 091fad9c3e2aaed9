# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: lease-over-election
title: Why does a lease outlive its TTL after a failover?
why: >
  Only the leader tracks a lease's remaining time, and by default it does not share it with the followers. A new
  leader starts over with the full TTL. So a lease can live longer than its TTL, but never shorter.
tags: [quorum, teaching]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: lease
    name: worker
    ttl: 4s
    key: alive/worker
    value: blue
  - check: lease
    name: worker
    at-most: 2s
    within: 10s
    why: half of the TTL has elapsed
  - break: crash
    member: leader
    as: leader-dies
  - check: leader
    changed: true
    within: 10s
  - check: lease
    name: worker
    alive: true
    at-least: 3s
    within: 2s
    why: the new leader starts with the full TTL
  - check: value
    key: alive/worker
    is: blue
    for: 2500ms
    why: the key outlives the original TTL
  - heal: leader-dies
expect:
  - outage.leader-dies < 5s
  - lost == 0
  - linearizable
