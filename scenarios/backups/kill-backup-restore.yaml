# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kill-backup-restore
title: etcdrill is killed while it restores a backup
why: >
  The journal on disk records the last step. `resume` finishes the restore, and `rollback` returns to the state before
  it. Either way, the data, configuration and members on all hosts are from the same point in time.
tags: [backups, recovery, self-test]
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: then
    no-boot: true
    within: 60s
  - do: replace
    member: m3
    with: m4
    within: 120s
  - do: put
    key: order/1
    value: green
  - do: backup-save
    label: now
    no-boot: true
    within: 60s
  - do: backup-restore
    backup: then
    cut: 11
    within: 120s
    why: killed after the configurations are written and before a member starts
  - check: writes
    refused: true
  - do: backup-save
    refused: has an unfinished operation
    why: refused, because the hosts are not in the same state
  - do: rollback
    cut: 14
    within: 120s
    why: killed again during the rollback
  - do: resume
    within: 120s
    why: continues the rollback
  - check: backup
    backup: now
    live: "true"
    within: 20s
  - do: backup-restore
    backup: then
    cut: 11
    within: 120s
  - do: resume
    within: 120s
  - check: backup
    backup: then
    live: "true"
    within: 20s
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    within: 15s
  - check: value
    key: order/1
    absent: true
