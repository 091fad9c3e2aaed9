# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kill-switch
title: etcdrill is killed during a snapshot migration
why: >
  All old members are stopped, and the new ones are being restored from a snapshot. After the crash at most one side
  is serving, never both. `rollback` returns to the old cluster with all its data, and `resume` finishes the new one
  and fences the old members.
tags: [switch, self-test]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: follower
    as: marker
    for: 200ms
    why: sets the baseline for `cluster`
  - check: members
    healthy: 3
    within: 15s
  - do: switch
    method: snapshot
    to: [m4, m5, m6]
    cut: 9
    within: 2m
    why: killed while all members are stopped
  - check: writes
    refused: true
    why: neither side is serving
  - do: switch
    to: [m4, m5, m6]
    refused: has an unfinished operation
    within: 1m
  - do: rollback
    within: 2m
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: same
    within: 15s
    why: the old cluster with its ID and its data
  - do: put
    key: order/1
    value: green
  - do: switch
    method: snapshot
    to: [m4, m5, m6]
    cut: 9
    within: 2m
  - do: resume
    cut: 16
    within: 2m
    why: killed again
  - do: resume
    within: 2m
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    cluster: other
    within: 15s
  - check: process
    member: m1, m2, m3
    running: false
    within: 10s
  - check: value
    key: order/1
    is: green
    through: m4, m5, m6
    within: 10s
  - do: switch
    method: snapshot
    to: [m1, m2, m3]
    cut: 12
    within: 2m
    why: the migration back is killed too
  - do: resume
    within: 2m
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    cluster: other
    within: 15s
    why: the same hosts as at the start, but a new cluster
  - check: process
    member: m4, m5, m6
    running: false
    within: 10s
  - check: value
    key: order/1
    is: green
    through: m1, m2, m3
    within: 10s
