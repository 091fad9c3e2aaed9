# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: split-vote
title: "Four members split in half: neither side serves"
why: >
  Two of four members are not a majority, so the leader steps down and neither half elects a new one. Four candidates
  can also split their votes and have to retry. With three or five members one side always has a majority.
tags: [quorum, network, teaching, split-brain, leader-election]
cluster: {members: 4, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, warmup: 1s}
steps:
  - repeat: 3
    steps:
      - break: cut
        member: leader
        shape: halves
        as: halves
      - check: leader
        none: true
        within: 10s
      - check: writes
        refused: true
      - heal: halves
      - check: writes
        accepted: true
        within: 10s
  - check: members
    healthy: 4
    voters: 4
    equal: hash
    within: 10s
expect:
  - elections >= 3
  - outage.halves < 15s
  - lost == 0
  - linearizable
