# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: partition-flapping
title: The leader's network keeps flapping
why: >
  Each cut lasts longer than an election timeout. Another member becomes leader, and the old one returns as
  a follower. No acknowledged write may be lost.
tags: [network]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - repeat: 5
    steps:
      - break: cut
        member: leader
        as: flap
        for: 300ms
      - check: writes
        accepted: true
        within: 5s
  - check: members
    healthy: 3
    equal: hash
    within: 15s
expect:
  - outage.flap < 5s
  - elections >= 3
