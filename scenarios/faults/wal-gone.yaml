# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wal-gone
title: A member lost its WAL but still has its database
why: >
  The WAL records what the member has acknowledged, so the database alone is not enough. With cluster state `new` the
  member refuses to start, and with `existing` it panics. Remove it and re-add it.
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
    what: wal-gone
    as: gone
  - do: start
    member: m3
  - check: process
    member: m3
    running: false
    log: already been bootstrapped
    within: 10s
  - do: start
    member: m3
    state: existing
  - check: process
    member: m3
    running: false
    log: panic
    within: 10s
  - do: member-remove
    member: m3
  - do: member-add
    member: m3
  - do: member-promote
    member: m3
  - heal: gone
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
  - outage.gone < 2s
