# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: torn-tail
title: A crash left half a record at the end of the WAL
why: >
  etcd truncates the incomplete record, keeps a copy of the damaged file and continues. That is safe here, because a
  new leader first asks each follower how far its log goes. If the leader is relying on that record, the member
  panics: see wal-tail-lost.
tags: [disk]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: corrupt
    member: m3
    what: wal-tail
    as: torn
  - do: move-leader
    to: m2
    why: a new leader asks its followers how far their logs go
  - do: start
    member: m3
  - check: process
    member: m3
    running: true
    log: repaired
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - heal: torn
