# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-there-and-back
title: Switch back and forth between two backups
why: >
  Every restore brings back exactly what was saved. The cluster gets a new token and a new cluster ID, and its
  revisions continue above the old ones. A watch from before the restore gets an error instead of missing events.
tags: [backups, recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: a
    no-boot: true
    within: 60s
  - do: put
    key: color
    value: green
  - do: put
    key: order/1
    value: green
  - do: backup-save
    label: b
    no-boot: true
    within: 60s
  - repeat: 2
    steps:
      - break: crash
        member: m3
        as: marker
        for: 200ms
        why: "sets the baseline for `cluster: other`"
      - do: backup-restore
        backup: a
        within: 120s
      - check: backup
        backup: a
        live: "true"
        within: 15s
      - check: members
        healthy: 3
        equal: hash
        cluster: other
        within: 15s
      - do: backup-restore
        backup: b
        within: 120s
      - check: backup
        backup: b
        live: "true"
        within: 15s
  - check: value
    key: order/1
    is: green
    through: all
    within: 10s
