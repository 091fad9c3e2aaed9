# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: two-faults
title: The leader is cut off, and the new leader freezes
why: >
  The second fault starts once the first has taken effect. One of three members is left, so writes stop. They resume
  when the first member is back.
tags: [network, quorum-loss]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: cut
    member: leader
    as: first
  - check: leader
    changed: true
    within: 10s
  - break: pause
    member: leader
    as: second
    why: the new leader
  - check: writes
    refused: true
    within: 5s
    for: 1s
  - heal: first
    why: two of three members are a majority
  - check: writes
    accepted: true
    within: 10s
  - heal: second
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.first < 5s
  - outage.second < 20s
