# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: partition-bridge
title: Two halves can only reach each other through one member
why: >
  m3 can reach every member, but the two halves can't reach each other. The leader's half has a majority with m3 and
  keeps serving. The other half can't elect a leader, because m3 still hears from the current one and won't vote for
  another.
tags: [network]
cluster: {members: 5, heartbeat: 20ms, election: 200ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: cut
    member: m1
    shape: bridge
    as: bridge
    why: m1 and m2 on one side, m4 and m5 on the other, m3 between them
  - check: writes
    accepted: true
    within: 5s
    for: 2s
  - parallel:
      - check: writes
        accepted: true
        through: m1, m2, m3
        within: 5s
        for: 1s
      - check: writes
        refused: true
        through: m4, m5
        for: 1s
  - heal: bridge
  - check: members
    healthy: 5
    equal: hash
    within: 10s
expect:
  - outage.bridge < 3s
