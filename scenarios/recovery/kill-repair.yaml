# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kill-repair
title: etcdrill is killed while it repairs a member
why: >
  Before the corrupt member is removed, the repair can be rolled back. After that it can only be resumed, because a
  removed member cannot return with its old data. Its old data is kept on its host.
tags: [disk, recovery, self-test]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: corrupt
    member: m3
    what: db-value
    key: color
    as: rot
  - do: start
    member: m3
    ready: true
  - do: repair
    cut: 4
    within: 2m
    why: killed when m3 is stopped but not yet removed
  - check: process
    member: m3
    running: false
    within: 10s
  - do: rollback
    within: 2m
  - check: value
    key: color
    is: blud
    through: m3
    within: 10s
    why: m3 still has the wrong value
  - do: repair
    cut: 6
    within: 2m
    why: killed when m3 is removed
  - do: rollback
    refused: can't be rolled back past step 2, remove m3
  - do: resume
    cut: 12
    within: 2m
    why: killed again when the new m3 is listed but not started
  - check: writes
    accepted: true
    within: 5s
    for: 300ms
  - do: resume
    within: 2m
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - heal: rot
