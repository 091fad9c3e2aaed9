# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: replace-dead-member
title: 'Adding a replacement is refused: "unhealthy cluster"'
why: >
  One of three members is dead. etcd refuses to add another, even as a learner, because the larger cluster would need
  every remaining member. Remove the dead member first: its name and ID are in the member list.
tags: [membership, teaching]
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: wipe
    member: follower
    permanent: true
    as: loss
    why: the process and its disk are gone for good
  - do: member-add
    member: m4
    learner: false
    start: false
    refused: unhealthy cluster
  - do: member-add
    member: m4
    start: false
    refused: unhealthy cluster
  - check: writes
    accepted: true
    within: 5s
    for: 5500ms
    why: two of three are serving. Longer than 5 seconds, so that etcd counts their connection as stable
  - do: member-add
    member: m4
    start: false
    refused: unhealthy cluster
    why: still refused, so the cause is the dead member
  - do: member-remove
    member: down
  - check: members
    voters: 2
    listed: 2
    healthy: 2
    within: 10s
  - do: member-add
    member: m4
  - do: member-promote
    member: m4
  - check: members
    voters: 3
    learners: 0
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.loss < 2s
