# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: partition-halves
title: A network partition splits five members into two and three
why: >
  The leader is on the minority side, so it steps down and that side refuses writes. The majority side elects a new
  leader and keeps serving. The two sides never accept writes at the same time.
tags: [network, teaching, split-brain]
cluster: {members: 5, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: cut
    member: m1
    shape: halves
    as: split
    why: m1 and m2 on one side, m3, m4 and m5 on the other
  - check: leader
    changed: true
    within: 10s
  - parallel:
      - check: writes
        accepted: true
        through: m3, m4, m5
        within: 5s
        for: 1s
      - check: writes
        refused: true
        through: m1, m2
        for: 1s
  - check: reads
    refused: true
    through: m1, m2
  - check: value
    key: color
    is: blue
    serializable: true
    through: m1, m2
    within: 10s
    why: serializable reads still work, but the data may be stale
  - heal: split
  - check: members
    healthy: 5
    equal: hash
    within: 10s
expect:
  - outage.split < 3s
