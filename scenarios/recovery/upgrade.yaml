# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: upgrade
title: Upgrade from etcd 3.5 to 3.7 without downtime
why: >
  Upgrade one minor version at a time and one member at a time, the leader last. You can roll back as long as one
  member still runs the old version; after that, you need a downgrade or a snapshot. To choose the older versions: --set
  ETCD_35=3.5.37 --set ETCD_36=3.6.17.
tags: [versions, upgrade]
cluster: {members: 3, etcd: "${var:ETCD_35:-3.5.37}", heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: upgrade
    refused: "upgrade to 3.6 first"
    within: 1m
  - do: upgrade
    to: ${var:ETCD_36:-3.6.17}
    cut: 9
    within: 3m
    why: killed when the first member runs the new binary
  - do: upgrade
    refused: has an unfinished operation
    within: 1m
  - do: rollback
    within: 3m
    why: the old binary can still read the data
  - do: upgrade
    to: ${var:ETCD_36:-3.6.17}
    within: 5m
  - do: upgrade
    refused: still has entries from etcd 3.5
    within: 1m
    why: refused, because 3.7 panics if the log still has entries from 3.5
  - do: reconfigure
    member: all
    set: {snapshot-count: "200"}
    rolling: true
    within: 3m
  - do: seed
    count: 500
    size: 16
    why: many writes make raft take a snapshot, so that etcd no longer reads the older entries
  - do: upgrade
    within: 5m
    why: to the version built into etcdrill
  - check: members
    voters: 3
    listed: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: process
    member: all
    log: '"etcd-version":"3\.7\.'
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - do: upgrade
    within: 1m
    why: "run again: there is nothing left to do"
expect:
  - lost == 0
  - outage < 20s
