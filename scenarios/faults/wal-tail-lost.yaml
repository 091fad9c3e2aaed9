# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wal-tail-lost
title: 'A member panics: "tocommit(...) is out of range"'
why: >
  The member lost a record that it had acknowledged. etcd repairs the WAL without the record, but the leader is
  relying on it, and the member panics. Remove the member and re-add it.
tags: [disk]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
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
  - do: start
    member: m3
  - check: process
    member: m3
    running: false
    log: repaired
    within: 10s
    why: etcd truncates the damaged record and keeps a copy of the file
  - check: process
    member: m3
    log: tocommit\(\d+\) is out of range
  - do: member-remove
    member: m3
  - do: member-add
    member: m3
  - do: member-promote
    member: m3
  - heal: torn
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
