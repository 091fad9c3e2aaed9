# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: reconnect-storm
title: A thousand clients reconnect at the same time
why: >
  Clients wait while there is no quorum, and all come back at once. The first accepted write is not enough: the outage
  ends when all clients are served again.
tags: [overload, quorum-loss]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, timeout: 2s}
steps:
  - break: overload
    kind: watchers
    clients: 1000
    size: 64
    as: crowd
    within: 30s
  - break: crash
    member: majority
    as: lost
  - check: writes
    refused: true
    for: 1s
  - heal: lost
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 3
    within: 20s
  - do: watch
    name: crowd
    key: etcdrill/fault/overload/
    prefix: true
  - check: watch
    name: crowd
    events: 1
    within: 30s
    why: the key that the thousand clients watch has events again
  - heal: crowd
    within: 60s
  - check: members
    healthy: 3
    equal: hash
    within: 15s
expect:
  - outage.lost < 15s
