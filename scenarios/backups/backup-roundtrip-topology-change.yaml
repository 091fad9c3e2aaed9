# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-roundtrip-topology-change
title: Restore a backup from before a member was replaced
why: >
  The backup has members m1, m2 and m3, but m4 has since replaced m3 and the data is wrong. etcdrill brings m3 back,
  removes and fences m4, and starts a new cluster from the old data. It saves a backup first, so you can undo the
  restore.
tags: [backups, recovery, membership, teaching]
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
    why: "Monday: m1, m2 and m3 are the members"
  - do: backup-save
    label: monday
    within: 60s
  - do: replace
    member: m3
    with: m4
    within: 120s
    why: "Tuesday: m4 replaces m3"
  - check: file
    member: m4
    path: etcd.yaml
  - do: put
    key: color
    value: red
    why: "Wednesday: a deployment writes wrong data"
  - do: put
    key: order/1
    value: green
  - check: backup
    backup: monday
    live: "false"
  - do: backup-restore
    backup: monday
    backup-first: true
    within: 120s
    why: "back to Monday: only the differences are changed"
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    within: 15s
  - check: listing
    member: m4
    absent: true
    why: m4 is no longer a member
  - check: process
    member: m4
    running: "false"
  - check: file
    member: m4
    path: etcd.yaml
    there: "false"
    why: m4 has no configuration any more, so it cannot start by accident
  - check: backup
    backup: monday
    live: "true"
    within: 15s
  - check: value
    key: color
    is: blue
    through: m1, m2, m3
    within: 10s
  - do: backup-restore
    backup: before-backup-restore
    within: 120s
    why: "Thursday: back to Wednesday's data and members"
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    within: 15s
  - check: listing
    member: m3
    absent: true
  - check: value
    key: order/1
    is: green
    through: m1, m2, m4
    within: 10s
  - check: writes
    accepted: true
    within: 10s
