# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: stale-cluster-fenced
title: The old hosts are restarted after a migration
why: >
  Three old hosts with empty directories would form an empty cluster with the same ID as the real one. So `switch`
  doesn't just stop them: it moves their data and configuration aside, so an old host has nothing to start from. A
  removed member that is not fenced yet learns that it was removed and stops.
tags: [switch, teaching, split-brain]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m3
    why: the leader leaves last, so m1 is the first to go
  - do: switch
    to: [m4, m5, m6]
    cut: 11
    within: 1m
    why: killed after m1 was removed and before it is fenced
  - check: process
    member: m1
    running: false
    within: 10s
  - do: start
    member: m1
    why: m1 still has its data and its configuration
  - check: process
    member: m1
    running: false
    starts: 2
    log: removed
    within: 15s
  - do: resume
    within: 2m
  - do: start
    member: m1, m2, m3
    why: all old hosts are powered on
  - check: process
    member: m1, m2, m3
    running: false
    within: 10s
    for: 1s
  - check: listing
    member: m1, m2, m3
    absent: true
    within: 10s
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: m4, m5, m6
    within: 10s
expect:
  - outage < 2s
