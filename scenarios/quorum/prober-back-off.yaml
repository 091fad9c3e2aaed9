# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: prober-back-off
title: Why does monitoring miss a failover?
why: >
  These clients write once a second and wait a second after an error, as many libraries do by default. The new leader
  is elected much faster, so they measure either no outage or just their own backoff. Compare prober-back-off-short,
  and never quote an outage without its resolution.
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
  - outage.kill == 0s
  - lost == 0
  - linearizable
