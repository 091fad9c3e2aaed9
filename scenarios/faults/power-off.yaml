# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: power-off
title: A host loses power, then all hosts do
why: >
  A host that loses power doesn't close its connections, so the others only notice through timeouts. When the host
  boots, its member catches up. After all hosts lose power, the cluster comes back from disk with every acknowledged
  write.
tags: [power]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: power-off
    member: leader
    as: one
  - check: leader
    changed: true
    within: 15s
  - check: writes
    accepted: true
    within: 5s
  - heal: one
    within: 3m
  - check: members
    healthy: 3
    equal: hash
    within: 30s
  - break: power-off
    member: all
    as: blackout
  - heal: blackout
    within: 3m
  - check: members
    healthy: 3
    equal: hash
    within: 30s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.one < 20s
  - lost == 0
