# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kill-restore
title: etcdrill is killed during a restore
why: >
  The members are stopped, and their data is partly replaced. Every step is journaled before it starts, so the restore
  can be resumed or rolled back. After a rollback the old cluster is back, with its ID and all acknowledged writes.
tags: [recovery, teaching, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m2
    file: saved/first.db
  - do: put
    key: order/1
    value: green
  - break: crash
    member: m3
    as: marker
    for: 200ms
    why: "sets the baseline for `cluster: same`"
  - do: restore
    from: m2
    file: saved/first.db
    force: true
    cut: 8
    within: 60s
    why: killed while the restored data is replacing the old data
  - check: writes
    refused: true
    why: neither the old nor the new cluster is serving
  - do: rollback
    within: 60s
    cut: 12
    why: the rollback is killed too
  - do: resume
    within: 60s
    why: continues the rollback
  - check: members
    healthy: 3
    equal: hash
    cluster: same
    within: 15s
    why: the old cluster, unchanged
  - check: value
    key: order/1
    is: green
    through: all
    within: 10s
  - do: restore
    from: m2
    file: saved/first.db
    force: true
    cut: 8
    within: 60s
  - do: resume
    cut: 11
    within: 60s
  - do: resume
    within: 60s
    why: this time the restore runs to completion
  - check: members
    healthy: 3
    equal: hash
    cluster: other
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: value
    key: order/1
    absent: true
