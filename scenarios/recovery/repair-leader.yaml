# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: repair-leader
title: The leader has corrupt data and raises no alarm
why: >
  By default, etcd doesn't compare its members' data. A corrupt leader goes unnoticed, and new members would copy its
  data. `repair` identifies it by its hash, has it hand over leadership, and rebuilds it from the others.
tags: [disk, recovery]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: corrupt
    member: m3
    what: db-value
    key: color
    as: rot
  - do: start
    member: m3
    ready: true
  - do: move-leader
    to: m3
  - check: alarms
    none: true
    within: 5s
  - check: value
    key: color
    is: blud
    through: m3
    within: 10s
    why: the leader returns the wrong value
  - do: repair
    within: 2m
  - check: leader
    exists: true
    within: 10s
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: alarms
    none: true
    within: 5s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - heal: rot
