# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: disk-full
title: "A member stops: its filesystem is full"
why: >
  A full filesystem is not the same as etcd's quota: there is no alarm. etcd exits at the first write that runs out of
  space, and the other members keep serving. Free up some space and restart the member.
tags: [disk]
cluster: {members: 3, disk: 512MiB}
load: {clients: 8, rate: 200/s, min-rate: 10/s, keys: 32, size: 4KiB, deletes: 0, reads: 0.2, txns: 0}
steps:
  - do: move-leader
    to: m1
  - break: fill-disk
    member: m3
    as: full
  - check: process
    member: m3
    running: false
    log: no space left on device
    within: 60s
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
    within: 20s
expect:
  - outage.full < 2s
  - lost == 0
