# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: stale-serializable-read
title: Why does one member return a stale value?
why: >
  A serializable read is answered by one member from its own data. A follower that is cut off answers immediately, but
  with a stale value. Use linearizable reads, the default, if the value must be current.
tags: [quorum, network, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - do: put
    key: color
    value: blue
  - check: value
    key: color
    is: blue
    serializable: true
    through: m3
    within: 2s
  - break: cut
    member: m3
    as: alone
  - do: put
    key: color
    value: green
    through: m1
  - check: value
    key: color
    is: blue
    serializable: true
    through: m3
    for: 300ms
    why: a fast answer, but a stale one
  - check: reads
    refused: true
    through: m3
    why: m3 cannot answer a linearizable read without the leader
  - heal: alone
  - check: value
    key: color
    is: green
    serializable: true
    through: m3
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - lost == 0
  - linearizable
