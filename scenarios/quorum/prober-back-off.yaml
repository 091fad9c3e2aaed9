# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: prober-back-off
title: Why does monitoring miss a failover?
why: >
  These probes write once a second, and the clients wait a second after an error, as many libraries do by default. The
  new leader is elected much faster, so they see no outage, and the report can only give an upper bound. That doesn't
  prove that there was none: `outage.kill == 0s` would be inconclusive here. Compare prober-back-off-short.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, probe: 1s, backoff: 1s, warmup: 1s}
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
  - outage.kill < 4s  # the shortest outage that these probes would report
  - lost == 0
  - linearizable
