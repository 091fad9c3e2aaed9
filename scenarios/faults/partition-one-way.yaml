# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: partition-one-way
title: The leader's messages are lost in one direction
why: >
  One follower stops hearing from the leader and calls for an election. The other members still hear from the leader
  and refuse. A new leader is elected only if the old one can't reach any member at all.
tags: [network]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: cut
    shape: one-way
    from: m1
    to: m2
    as: deaf
    why: m2 doesn't hear from the leader
  - check: reads
    refused: true
    through: m2
    within: 10s
  - check: leader
    is: m1
    within: 5s
    for: 2s
  - check: term
    same: true
    why: with pre-vote, m2's attempts force no new election
  - check: writes
    accepted: true
    through: m1, m3
    within: 5s
  - heal: deaf
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - break: cut
    shape: one-way
    from: m1
    to: m2, m3
    as: mute
    why: the leader hears from all members, but none of them hears from the leader
  - check: leader
    changed: true
    within: 15s
  - check: writes
    accepted: true
    through: m2, m3
    within: 10s
  - heal: mute
  - check: members
    healthy: 3
    equal: hash
    within: 15s
expect:
  - outage.deaf < 3s
  - outage.mute < 10s
