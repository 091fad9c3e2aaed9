# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: quorum-back
title: "Two of three are down: is starting one enough?"
why: >
  Without a majority the cluster refuses writes. Starting one of the two dead members is enough to regain quorum.
  Every acknowledged write is still there.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: leader
    as: first
  - check: leader
    changed: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
  - break: crash
    member: leader
    as: second
  - check: writes
    refused: true
  - heal: second
    why: the first member stays down
  - check: leader
    exists: true
    within: 5s
  - check: writes
    accepted: true
    within: 5s
  - check: value
    key: color
    is: blue
    through: up
    within: 10s
  - check: members
    healthy: 2
    voters: 3
    within: 10s
expect:
  - outage.first < 5s
  - outage.second < 10s
  - lost == 0
  - linearizable
