# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wal-enospc
title: 'A WAL write fails with "no space left on device"'
why: >
  A full disk is not the same as etcd's quota: there is no alarm. The process logs one line and exits, and the other
  members keep serving. Free up some space and restart the member.
tags: [disk]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: fail-disk
    member: m3
    file: wal
    call: write
    error: ENOSPC
    as: full
  - check: process
    member: m3
    running: false
    log: no space left on device
  - check: alarms
    none: true
    within: 5s
    why: compare nospace, where there is an alarm
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
    for: 1s
  - heal: full
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.full < 2s
