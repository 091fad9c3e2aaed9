# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: corrupt-alarm
title: 'All writes fail: "etcdserver: corrupt cluster"'
why: >
  etcd's periodic check has found a hash mismatch and raised the CORRUPT alarm. Every member now refuses writes, but
  still answers reads, even with wrong data. Replace the member whose hash differs and disarm the alarm, or let
  `repair` do it: see repair-corrupt.
tags: [disk]
# corrupt-check-time is in nanoseconds. strict-reconfig-check is off, so that the drill needn't wait: etcd
# refuses changes until the members have been connected for 5 seconds.
cluster:
  members: 3
  heartbeat: 50ms
  election: 500ms
  flags: {corrupt-check-time: "1000000000", strict-reconfig-check: "false"}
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
  - check: alarms
    is: corrupt
    within: 20s
  - check: writes
    refused: true
    within: 3s
    for: 500ms
  - do: put
    key: color
    value: green
    refused: corrupt cluster
  - do: delete
    key: color
    refused: corrupt cluster
  - check: value
    key: color
    is: blue
    through: m1, m2
    within: 10s
    why: reads still work
  - check: value
    key: color
    is: blud
    through: m3
    within: 10s
    why: m3 returns a wrong value
  - check: members
    differ: hash
    within: 10s
    why: compare the hashes, because the alarm may name the wrong member
  - do: member-remove
    member: m3
  - check: process
    member: m3
    running: false
    within: 10s
  - check: alarms
    is: corrupt
    within: 5s
    for: 1s
    why: the alarm stays after the member is removed
  - do: disarm
  - check: alarms
    none: true
    within: 5s
  - check: writes
    accepted: true
    within: 5s
  - do: member-add
    member: m3
  - do: member-promote
    member: m3
  - heal: rot
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: alarms
    none: true
    within: 5s
    for: 2s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
