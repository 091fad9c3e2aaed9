# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: old-hosts-return
title: Restore a backup on new hosts, then the old ones return
why: >
  The new cluster has another ID, so old members can't disturb it. But they form a cluster of their own, and serve any
  client that still points at them. Wipe their disks before they start.
tags: [backups, addresses, split-brain]
cluster: {members: 3, spares: 3}
steps:
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: monday
    within: 60s
  - break: power-off
    member: m1, m2, m3
    as: site
  - do: backup-restore
    backup: monday
    hosts: [m4, m5, m6]
  - check: value
    key: color
    is: blue
    through: m4, m5, m6
  - heal: site
    within: 2m
    why: the old hosts are powered back on
  - break: wipe
    member: m1, m2, m3
    permanent: true
    as: wiped
  - do: reconfigure
    member: m1, m2, m3
    set: {initial-cluster-state: existing}
    restart: false
    why: otherwise they would bootstrap an empty cluster
  - do: start
    member: m1, m2, m3
  - check: writes
    refused: true
    through: m1, m2, m3
    for: 5s
  - check: writes
    accepted: true
    through: m4, m5, m6
