# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: mixed-versions
title: Can a cluster run with two minor versions?
why: >
  Yes, but only with the oldest version's features. etcdrill refuses another upgrade until all members run the same
  version. To choose the older version: --set ETCD_36=3.6.17.
tags: [versions, upgrade]
cluster: {members: 3, etcd-of: {m3: "${var:ETCD_36:-3.6.17}"}, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: upgrade
    refused: different minor versions
    within: 1m
  - do: move-leader
    to: m3
    why: the leader runs the oldest version
  - check: writes
    accepted: true
    through: all
    within: 10s
  - break: crash
    member: m3
    as: oldest
  - check: leader
    changed: true
    within: 10s
  - check: writes
    accepted: true
    through: m1, m2
    within: 10s
  - heal: oldest
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 20s
expect:
  - lost == 0
