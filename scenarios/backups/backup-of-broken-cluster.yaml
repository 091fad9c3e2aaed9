# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-of-broken-cluster
title: Back up a cluster that is down
why: >
  Right after a failure, save what is left before a repair makes it worse. All members are down, and one has lost its
  data. The backup contains the other members' data and configuration, and lists what is missing. It is enough to
  restore the cluster.
tags: [backups, recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - do: put
    key: order/1
    value: green
  - break: crash
    member: m1
    as: first
  - break: wipe
    member: m2
    permanent: true
    as: second
  - break: crash
    member: m3
    as: third
  - check: writes
    refused: true
  - do: backup-save
    label: disaster
    within: 120s
  - check: backup
    backup: disaster
    served: "false"
    lacks: ["data of m2: there is none", does not have them]
  - break: wipe
    member: m1, m3
    permanent: true
    as: rest
    why: a cleanup deletes the remaining data too
  - do: backup-restore
    backup: disaster
    within: 120s
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: writes
    accepted: true
    within: 10s
