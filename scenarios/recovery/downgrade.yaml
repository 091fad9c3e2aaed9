# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: downgrade
title: Downgrade by one minor version and upgrade again
why: >
  An older etcd refuses data from a newer version. So etcd first has to convert the data on all members, and only then
  can the binaries be replaced, one member at a time. To choose the older version: --set ETCD_36=3.6.17.
tags: [versions, upgrade]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: upgrade
    to: ${var:ETCD_36:-3.6.17}
    refused: "`down`"
    within: 1m
  - do: upgrade
    to: ${var:ETCD_36:-3.6.17}
    down: true
    cut: 5
    within: 5m
    why: killed after the data is converted and before any binary is replaced
  - do: rollback
    within: 2m
    why: cancels the downgrade
  - do: upgrade
    to: ${var:ETCD_36:-3.6.17}
    down: true
    within: 6m
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: process
    member: all
    log: '"etcd-version":"3\.6\.'
    within: 10s
  - check: writes
    accepted: true
    within: 10s
  - do: upgrade
    within: 5m
  - check: process
    member: all
    log: '"etcd-version":"3\.7\.'
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - lost == 0
  - outage < 20s
