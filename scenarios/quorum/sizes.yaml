# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: sizes
title: How many members can fail in a cluster of 5, 4, 3 or 2?
why: >
  A quorum is more than half of the members. Five members tolerate two failures, four and three tolerate one, two
  tolerate none. An even size adds a member that can fail, but no fault tolerance.
tags: [quorum, teaching]
cluster: {members: 5, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, warmup: 1s}
steps:
  - break: crash
    member: m5
    as: five-one
  - check: leader
    exists: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
  - break: crash
    member: m4
    as: five-two
  - check: leader
    exists: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
    why: three of five are a majority
  - break: crash
    member: m3
    as: five-three
  - check: writes
    refused: true
    why: two of five are not
  - heal: five-three
  - check: writes
    accepted: true
    within: 10s
  - do: member-remove
    member: m5
  - check: members
    voters: 4
    healthy: 3
    within: 10s
  - check: writes
    accepted: true
    within: 10s
    why: three of four are a majority, so four tolerate one failure
  - break: crash
    member: m3
    as: four-two
  - check: writes
    refused: true
    why: two of four are half, not a majority
  - heal: four-two
  - check: writes
    accepted: true
    within: 10s
  - do: member-remove
    member: m4
  - check: members
    voters: 3
    healthy: 3
    within: 10s
  - break: crash
    member: m3
    as: three-one
  - check: leader
    exists: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
    why: "two of three are a majority: three tolerate as many failures as four"
  - break: crash
    member: m2
    as: three-two
  - check: writes
    refused: true
  - heal: three-two
  - check: writes
    accepted: true
    within: 10s
  - do: member-remove
    member: m3
  - check: members
    voters: 2
    healthy: 2
    within: 10s
  - break: crash
    member: m2
    as: two-one
  - check: writes
    refused: true
    why: one of two is not a majority
  - heal: two-one
  - check: writes
    accepted: true
    within: 10s
end: {voters: 2}
expect:
  - outage.five-one < 5s
  - outage.five-two < 5s
  - outage.three-one < 5s
  - lost == 0
  - linearizable
