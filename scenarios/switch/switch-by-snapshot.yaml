# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: switch-by-snapshot
title: Move a cluster by snapshot to hosts it can't reach
why: >
  If the old and the new hosts can't be members of one cluster, a snapshot carries the data. etcdrill first blocks
  client access to the members and verifies that the revision no longer changes. Revisions and watches continue on the
  new hosts and no acknowledged write is lost, but there is an outage.
tags: [switch, teaching]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: switch
    to: [m4, m5, m6]
    method: snapshot
    within: 3m
  - check: process
    member: m1, m2, m3
    running: false
    within: 5s
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: m4, m5, m6
    within: 20s
  - check: writes
    accepted: true
    within: 20s
  - do: start
    member: m1, m2, m3
    why: the old hosts are powered on, but they have nothing to start from
  - check: process
    member: m1, m2, m3
    running: false
    within: 10s
    for: 1s
  - do: switch
    to: [m1, m2, m3]
    method: snapshot
    within: 3m
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: m1, m2, m3
    within: 20s
  - check: writes
    accepted: true
    within: 20s
    for: 2s
    why: clients are writing again
expect:
  - lost == 0
  - linearizable
  - outage < 120s
