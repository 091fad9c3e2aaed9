# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: five-lose-two
title: "Two of five members are lost: how do I replace them?"
why: >
  Three of five members keep serving, but can't afford another failure. Remove one dead member, add and promote its
  replacement, then do the same for the other one. etcd refuses the wrong order: adding before removing, or removing a
  healthy member.
tags: [membership]
cluster: {members: 5, spares: 2, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: wipe
    member: m4, m5
    permanent: true
    as: loss
  - check: writes
    accepted: true
    within: 5s
    for: 5500ms
    why: three of five. Longer than 5 seconds, so that etcd counts the connections as stable
  - do: member-add
    member: m6
    start: false
    refused: unhealthy cluster
    why: a six-member cluster would need four for a quorum
  - do: member-remove
    member: m2
    refused: unhealthy cluster
    why: all three healthy members are needed
  - do: member-remove
    member: m4
  - check: members
    voters: 4
    listed: 4
    healthy: 3
    within: 10s
  - do: member-add
    member: m6
    why: a cluster of five needs three, and three are healthy
  - do: member-promote
    member: m6
  - check: members
    voters: 5
    healthy: 4
    within: 10s
  - do: member-remove
    member: m5
  - do: member-add
    member: m7
  - do: member-promote
    member: m7
  - check: members
    voters: 5
    learners: 0
    listed: 5
    healthy: 5
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.loss < 2s
