# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: shrink-three-to-one
title: Shrink from three members to one under load
why: >
  Remove one member at a time, the leader last. To go from two to one, both remaining members must be healthy. If one
  of them is dead, no member can be removed.
tags: [membership]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - do: member-remove
    member: m3
  - check: process
    member: m3
    running: false
    within: 10s
  - check: members
    voters: 2
    listed: 2
    healthy: 2
    within: 5s
    why: a cluster of two needs both members
  - do: member-remove
    member: m2
  - check: process
    member: m2
    running: false
    within: 10s
  - check: members
    voters: 1
    listed: 1
    healthy: 1
    within: 5s
  - check: writes
    accepted: true
    through: m1
    within: 5s
  - check: value
    key: color
    is: blue
    through: m1
    within: 10s
end: {voters: 1}
expect:
  - outage < 2s
