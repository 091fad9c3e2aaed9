# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-mixed-parts
title: A backup contains one host's part from another day
why: >
  Every file is there and intact, but the parts come from two different backups of the same cluster. Together they
  would restore a cluster that never existed. Each part carries its backup's ID, so etcdrill refuses the restore and
  changes nothing.
tags: [backups, recovery, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: first
    no-boot: true
    within: 60s
  - do: put
    key: color
    value: green
  - do: backup-save
    label: second
    no-boot: true
    within: 60s
  - break: backup
    backup: first
    what: mixed
    host: m2
    from: second
    as: mixed
  - do: backup-restore
    backup: first
    refused: belongs to another backup
    within: 60s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: green
    through: all
    within: 10s
  - heal: mixed
  - check: backup
    backup: first
