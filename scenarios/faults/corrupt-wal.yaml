# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: corrupt-wal
title: 'A member refuses to start: "crc mismatch"'
why: >
  Every WAL record has a checksum, so the member finds the damaged byte at startup. The other members have all the
  data. Remove the member and re-add it.
tags: [disk]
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
    what: wal-flip
    as: flip
  - do: start
    member: m3
  - check: process
    member: m3
    running: false
    log: crc mismatch
    within: 10s
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - do: member-remove
    member: m3
  - do: member-add
    member: m3
  - do: member-promote
    member: m3
  - heal: flip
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
expect:
  - outage.flip < 2s
