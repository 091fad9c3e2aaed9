# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: repair-corrupt
title: Repair the member that causes a CORRUPT alarm
why: >
  The alarm stops all writes, but the corrupt member still answers reads. The alarm can name the wrong member, so
  etcdrill compares the hashes. It stops and removes the member that differs, disarms the alarm, and re-adds the
  member with an empty directory.
tags: [disk, recovery]
# corrupt-check-time is in nanoseconds. strict-reconfig-check is off, so that the drill needn't wait: etcd
# refuses changes until the members have been connected for 5 seconds.
cluster:
  members: 3
  heartbeat: 50ms
  election: 500ms
  flags: {corrupt-check-time: "1000000000", strict-reconfig-check: "false"}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: repair
    within: 1m
    why: with matching data and no alarm, there is nothing to do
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
  - check: value
    key: color
    is: blud
    through: m3
    within: 10s
    why: "the damage: a linearizable read returns a wrong value despite the alarm"
  - do: repair
    member: m2
    refused: has the same data as the majority
    why: refused, because m2 has the same hash as the majority
  - do: repair
    within: 2m
  - check: alarms
    none: true
    within: 5s
    for: 2s
    why: etcd has checked the data again in the meantime
  - check: writes
    accepted: true
    through: all
    within: 5s
    for: 500ms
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
    through: all
    within: 10s
    why: the wrong value is gone
  - heal: rot
