# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-after-lost-disk
title: A backup kept off the hosts survives the loss of all their disks
why: >
  All members lost their disks, including the data and everything set aside on the hosts. The backup is stored
  elsewhere and doesn't depend on any of them. It brings back all members with their data and configuration.
tags: [backups, recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: seed
    count: 200
    size: 256
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: kept
    within: 60s
  - break: wipe
    member: all
    permanent: true
    as: loss
  - check: file
    member: m1, m2, m3
    path: data/member
    there: false
  - do: backup-restore
    backup: kept
    within: 120s
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 15s
  - check: backup
    backup: kept
    live: "true"
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
