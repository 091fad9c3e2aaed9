# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: old-hosts-return-bad
title: Old hosts come back after a restore, and two clusters accept writes
why: >
  A restore can't fence hosts that it can't reach. The old members find each other and start serving again. This drill
  must fail: old-hosts-return shows the right way.
tags: [damage, backups, addresses, split-brain]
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
  - do: start
    member: m1, m2, m3
    ready: true
  - check: writes
    accepted: true
    through: m4, m5, m6
  - check: writes
    refused: true
    through: m1, m2, m3
    why: "the damage: both clusters accept writes"
end: {skip: "the drill ends with the damage"}
