# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: switch-without-quorum
title: "Migration refused: the cluster has no quorum"
why: >
  Without a quorum no member can be added or removed, so a migration would stop halfway. etcdrill refuses
  before it changes anything. Start the dead members first, because their data directories are still there.
tags: [switch, self-test]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: majority
    as: lost
  - check: writes
    refused: true
    within: 5s
  - do: switch
    to: [m4, m5, m6]
    refused: the cluster has no quorum
    within: 1m
  - check: process
    member: m4, m5, m6
    running: false
  - heal: lost
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    cluster: same
    within: 10s
  - break: crash
    member: m2
    as: one
  - do: switch
    to: [m4, m5, m6]
    refused: a switch needs all members
    within: 1m
    why: it is also refused with a quorum but one dead member
  - heal: one
  - check: members
    voters: 3
    listed: 3
    healthy: 3
    within: 10s
