# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: two-member-trap
title: One of two members died, and even removing it fails
why: >
  A two-member cluster needs both members for every write, including membership changes. Remove a member only while
  both are healthy. After a full shutdown, start both at the same time, because neither becomes ready on its own.
tags: [membership, teaching]
cluster: {members: 2, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: crash
    member: m2
    as: half
  - check: writes
    refused: true
    within: 3s
    for: 500ms
  - check: reads
    refused: true
    through: m1
  - check: reads
    serializable: true
    accepted: true
    through: m1
    within: 5s
    why: m1 still returns its own data, which may be stale
  - do: member-remove
    member: m2
    refused: deadline exceeded
    within: 20s
    why: removing the dead member is a write too
  - heal: half
  - check: members
    healthy: 2
    equal: hash
    within: 10s
  - break: crash
    member: m1, m2
    as: both
  - do: start
    member: m1
  - check: reads
    refused: true
    through: m1
    for: 1500ms
    why: a script that waits here until m1 is ready never starts m2
  - do: start
    member: m2
  - heal: both
  - check: members
    healthy: 2
    equal: hash
    within: 10s
  - do: move-leader
    to: m1
    why: >-
      the leader hands over before its removal. Otherwise m1 elects itself, and etcd since 3.6 can answer a
      linearizable read before it has committed anything in its new term: see leader-of-two-removed-bad
  - do: member-remove
    member: m2
    why: allowed while both are healthy, 5 seconds after they have connected
  - check: process
    member: m2
    running: false
    within: 10s
  - check: members
    voters: 1
    listed: 1
    healthy: 1
    within: 5s
  - check: value
    key: color
    is: blue
    through: m1
    within: 10s
end: {voters: 1}
