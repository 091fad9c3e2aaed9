# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: mixed-faults
title: Several simultaneous faults on five members
why: >
  Five members tolerate any two failures. This drill combines crashes, pauses, delays and cuts, but never affects more
  than two members. Clients are served throughout, and all acknowledged writes are still there at the end.
tags: [network]
cluster: {members: 5, heartbeat: 20ms, election: 200ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - break: crash
    member: leader
    as: killed
  - check: leader
    changed: true
    within: 10s
  - break: slow
    member: follower
    delay: 20ms
    jitter: 10ms
    as: slow
  - check: writes
    accepted: true
    within: 5s
  - heal: killed
  - break: pause
    member: leader
    as: paused
  - check: writes
    accepted: true
    within: 10s
  - heal: slow
  - break: cut
    member: follower
    as: cut
  - check: writes
    accepted: true
    within: 5s
    for: 1s
  - heal: paused
  - heal: cut
  - break: crash
    member: minority
    as: two
    why: "the leader and one more: as many as five members tolerate"
  - check: writes
    accepted: true
    within: 5s
  - heal: two
  - check: members
    healthy: 5
    equal: hash
    within: 20s
expect:
  - outage < 10s
