# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: unsafe-pair
title: Why are two members worse than one?
why: >
  With two members the quorum is two, so losing either one stops the cluster. The other member refuses writes and
  linearizable reads. It cannot even remove the dead member, so the only way back is to start that member again.
tags: [quorum, teaching]
cluster: {members: 2, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: m2
    as: one
  - parallel:
      - check: writes
        refused: true
      - check: reads
        refused: true
        through: m1
      - do: member-remove
        member: m2
        refused: deadline exceeded
        why: a membership change needs a quorum too
  - check: value
    key: color
    is: blue
    serializable: true
    through: m1
    within: 10s
  - heal: one
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 2
    voters: 2
    equal: hash
    within: 10s
expect:
  - lost == 0
  - linearizable
