# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-roundtrip
title: Undo a bad data and configuration change
why: >
  A backup restores the keys, settings and members as of one point in time. The result is a new cluster that no old
  member can join, with revisions higher than any that clients have seen. etcdrill saves the current state first, so
  you can undo the restore too.
tags: [backups, recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: good
    within: 60s
  - check: backup
    backup: good
    served: "true"
    live: "true"
    why: nothing differs right after the backup
  - do: put
    key: color
    value: red
  - do: put
    key: order/1
    value: green
  - do: reconfigure
    member: m2
    set: {quota-backend-bytes: "9999999"}
    within: 30s
  - check: backup
    backup: good
    live: "false"
  - break: crash
    member: m3
    as: marker
    for: 200ms
    why: "sets the baseline for `cluster: other`"
  - do: backup-restore
    backup: good
    backup-first: true
    within: 120s
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: other
    within: 15s
  - check: backup
    backup: good
    live: "true"
    within: 15s
    why: compares every key and every setting
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: value
    key: order/1
    absent: true
  - check: backup
    backup: before-backup-restore
    before: backup-restore
    stored: 2
    why: a backup of the replaced state
