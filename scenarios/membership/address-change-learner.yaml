# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: address-change-learner
title: Does an address change turn a learner into a voter?
why: >
  `member update` changes only the peer URL. A learner stays a learner and keeps its ID. Before etcd 3.6.12 it could
  become a voting member, which counts toward the quorum.
tags: [membership]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: member-add
    member: m4
  - break: crash
    member: m4
    as: moved
    why: m4 moves to another address
  - do: member-update
    member: m4
    url: wrong
  - check: process
    member: m1
    log: updated member
    within: 10s
  - check: listing
    member: m4
    learner: true
    same: true
    within: 10s
  - heal: moved
  - do: member-update
    member: m4
    url: own
  - check: listing
    member: m4
    started: true
    learner: true
    same: true
    within: 10s
  - check: members
    voters: 3
    learners: 1
    healthy: 4
    within: 10s
  - do: member-promote
    member: m4
    why: the learner votes only after the promotion
  - check: members
    voters: 4
    learners: 0
    healthy: 4
    equal: hash
    within: 10s
end: {voters: 4}
expect:
  - outage.moved < 2s
