# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: partition-ring
title: Each member reaches only its two neighbours
why: >
  The leader and its two neighbours make three out of five, so they keep serving. The two members on the far side have
  no leader. Their neighbours still hear from the leader and refuse an election.
tags: [network]
cluster: {members: 5, heartbeat: 20ms, election: 200ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: cut
    shape: ring
    as: ring
  - check: writes
    accepted: true
    within: 5s
    for: 2s
  - parallel:
      - check: writes
        accepted: true
        through: m1, m2, m5
        within: 5s
        for: 1s
      - check: writes
        refused: true
        through: m3, m4
        for: 1s
  - heal: ring
  - check: members
    healthy: 5
    equal: hash
    within: 10s
expect:
  - outage.ring < 3s
